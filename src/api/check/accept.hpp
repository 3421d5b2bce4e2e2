/// Reads the `Accept` header: how acceptable each of the node's media types is to the client.
///
/// If several ranges match a type, the most specific one counts ("application/json" before "application/*"
/// before "*/*"), wherever it is in the list. A range with parameters matches none of the node's types,
/// except for `charset=utf-8`, because all responses are UTF-8. Source: RFC 9110, sections 12.4.2 and 12.5.1.
#pragma once

#include <cstdint>
#include <span>
#include <string_view>

namespace starling::check {

struct MediaType {
  std::string_view type;     ///< "application"
  std::string_view subtype;  ///< "json"
};

struct Welcome {
  int quality = 0;      ///< in thousandths; 0: not acceptable
  int specificity = 0;  ///< of the matching range: 3 type/subtype, 2 type/*, 1 */*, 0 no match

  friend bool operator==(const Welcome&, const Welcome&) = default;
};

/// Reads one `Accept` field into `welcomes`, which has one element for each of `offers`. If a request has
/// several fields, read them one after the other into the same `welcomes`. Returns false if the field is
/// malformed; `welcomes` must not be used then.
bool read_accept(std::string_view value, std::span<const MediaType> offers, std::span<Welcome> welcomes);

}  // namespace starling::check
