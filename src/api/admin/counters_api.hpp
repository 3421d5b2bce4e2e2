/// `/v1/counters` on the admin port: what a caller has used, and setting it.
///
/// GET with the attributes of a caller, as in a check; `/v1/corrections` lists what was set by hand.
/// PUT {"rule": "plan", "match": {"user": "alice"}, "used": 0}. `used` is a number of hits, or a text in the
/// unit of the rule, such as "12.50". It needs the same rights as an override.
#pragma once

#include <string>
#include <string_view>

#include "admin/access.hpp"
#include "admin/admin_json.hpp"
#include "admin/admin_service.hpp"
#include "http/handler.hpp"
#include "http/query.hpp"

namespace starling::admin {

class CountersApi {
 public:
  /// `service` and `access` must outlive this.
  CountersApi(AdminService& service, const Access& access) : service_(service), access_(access) {}

  static bool serves(std::string_view path) { return path == "/v1/counters" || path == "/v1/corrections"; }
  /// Maximum size of the body in bytes; 0 if the request is refused because of its headers.
  std::size_t body_bytes_max(const http::RequestView& request) const;
  void on_request(const http::RequestView& request, http::Response& response);

 private:
  void show(const http::RequestView& request, http::Response& response);
  void set(const http::RequestView& request, http::Response& response);

  AdminService& service_;
  const Access& access_;
  http::QueryScratch scratch_;
};

/// The corrections in force, the latest first.
Json corrections_document(const std::vector<OverrideView>& corrections, const RuleSet& rules);

}  // namespace starling::admin
