/// Serves `/v1/overrides`: lists the runtime overrides (GET), sets them (PUT) and deletes them (DELETE).
///
/// There is no POST, because a form on any web page can send one without the user's consent, and setting is
/// idempotent anyway. access.hpp decides which clients may write.
#pragma once

#include <cstddef>
#include <string_view>

#include "admin/access.hpp"
#include "admin/admin_service.hpp"
#include "admin/entry_parser.hpp"
#include "admin/override_change.hpp"
#include "http/handler.hpp"
#include "http/query.hpp"

namespace starling::admin {

/// Maximum number of overrides in one response. A list of 10,000 would block the loop, and so all decisions,
/// for a quarter of a second. `next` leads to the rest.
inline constexpr std::size_t overrides_listed_max = 1000;

class OverridesApi {
 public:
  /// `service` and `access` must outlive this.
  OverridesApi(AdminService& service, const Access& access) : service_(service), access_(access) {}

  static constexpr std::string_view batch_path = "/v1/overrides/batch";
  static constexpr std::string_view load_path = "/v1/overrides/load";
  static bool serves(std::string_view path) {
    return path == "/v1/overrides" || path == batch_path || path == load_path;
  }

  /// Maximum size of the body in bytes; 0 if the request is refused because of its headers.
  std::size_t body_bytes_max(const http::RequestView& request) const;
  void on_request(const http::RequestView& request, http::Response& response);

 private:
  /// Returns whether the request may write. If not, `response` has the error.
  bool may_write(const http::RequestView& request, http::Response& response) const;
  void list(const http::RequestView& request, http::Response& response);
  void set(const http::RequestView& request, http::Response& response);
  void set_many(const http::RequestView& request, http::Response& response);
  void clear(const http::RequestView& request, http::Response& response);

  AdminService& service_;
  const Access& access_;
  EntryParser entries_;
  http::QueryScratch scratch_;
  ReadCalendars calendars_;
};

}  // namespace starling::admin
