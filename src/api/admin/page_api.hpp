/// Serves the status page: `/` is the page, and `/v1/page` the JSON document that it polls.
///
/// Any client that reaches the port can open the page, any number of times, and must not delay the gateways.
/// So for each query (sort order, rule, number of rows) the document is built at most once per
/// `page_kept_for`, and all clients get the same text. `page_questions_max` limits the number of different
/// queries; further ones get 503, and the page retries later. This bounds the work of the node for any number
/// of open pages.
///
/// The page is built into the binary (`admin/page`) and loads nothing from elsewhere. Its
/// Content-Security-Policy allows only its one script and its one style sheet, by their hashes, and
/// connections only to this node.
#pragma once

#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "admin/admin_service.hpp"
#include "base/time.hpp"
#include "http/handler.hpp"
#include "http/query.hpp"
#include "top/top_view.hpp"

namespace starling::admin {

inline constexpr std::chrono::milliseconds page_kept_for{500};
inline constexpr std::size_t page_questions_max = 8;

class PageApi {
 public:
  using Clock = std::function<Instant()>;

  /// `service` must outlive this. Without a `clock`, the clock of the loop is used.
  explicit PageApi(AdminService& service, Clock clock = {});

  static bool serves(std::string_view path) { return path == "/" || path == "/v1/page"; }
  /// Call this only for a path that `serves` accepts, and only for GET or HEAD.
  void on_request(const http::RequestView& request, http::Response& response);

 private:
  struct Kept {
    TopQuery query;
    Instant made{};
    std::string text;
  };

  void answer_document(const http::RequestView& request, http::Response& response);
  /// The cache entry for `query`, new or existing; null if all entries are in use.
  Kept* place_for(const TopQuery& query, Instant now);
  std::string make(const TopQuery& query);

  AdminService& service_;
  Clock clock_;
  std::vector<Kept> kept_;
  http::QueryScratch scratch_;
};

}  // namespace starling::admin
