/// Normalizes the path of a request to the form that rules are written for: decoded, without "//", "." and
/// "..".
///
/// A rule with `path: /login` is useful only if the application's login page has no second name that the rule
/// does not match. Most gateways and applications route `/%6Cogin`, `//login` and `/a/../login` to this page.
/// So all of these become `/login`, as with nginx's `location` (and Envoy's normalize_path and
/// merge_slashes): remove query and fragment, percent-decode once, merge slashes, resolve dot segments. If
/// the application normalizes less than this, two of its pages share a limit. If it normalized more, a client
/// could bypass the limit.
///
/// Paths that differ for nginx's `location = /login` also differ here: `/login/`, `/Login`, `/login;x=1` (a
/// rule for "/login*" matches the first and the last), and `/%256Cogin`, because decoding twice would be
/// wrong except behind two decoders. A '%' without two hex digits stays as it is.
#pragma once

#include <string>
#include <string_view>

namespace starling::check {

/// `target`: what follows the method in a request line, or a full URL. The result always begins with '/'. It
/// is a view into `target` if nothing had to be changed, else into `scratch`.
std::string_view normal_path(std::string_view target, std::string& scratch);

/// The parts of a full URL before its path; both are empty if `target` is not a full URL.
struct UrlOrigin {
  std::string_view scheme;
  std::string_view authority;
};
UrlOrigin origin_of(std::string_view target);

}  // namespace starling::check
