/// The HTTP API of the admin port: probes, metrics, and the state of the node as JSON.
///
/// `/livez` says only that the event loop runs: a node that waits for its peers must not be restarted for
/// that. `/readyz` is 200 as soon as the counts of the peers have arrived, and 503 again when the node is
/// told to stop. `/metrics` is for Prometheus, `/` is the status page (`page_api.hpp`). Only probes,
/// metrics and schemas are public; `access.hpp` decides who gets the rest.
///
/// Frequent requests must not delay the gateways. The JSON text of the rules in `/v1/status` is built in the
/// thread that reads the rules file (`short_rules.hpp`). The text of `/metrics` is cached for so long that
/// building it takes at most a fifth of the loop's time, however many clients ask. `/v1/check` is answered
/// here too, so that one `--server` serves all commands of the command line. It counts only for clients that
/// may write.
#pragma once

#include <chrono>
#include <cstdint>
#include <memory>
#include <string>

#include "admin/access.hpp"
#include "admin/admin_service.hpp"
#include "admin/bans_api.hpp"
#include "admin/counters_api.hpp"
#include "admin/overrides_api.hpp"
#include "admin/page_api.hpp"
#include "admin/short_rules.hpp"
#include "base/time.hpp"
#include "check/check_api.hpp"
#include "http/handler.hpp"

namespace starling::admin {

/// How long the text of `/metrics` is cached, per byte of its length: four times as long as building it
/// takes.
inline constexpr std::chrono::nanoseconds metrics_kept_per_byte{40};

class AdminApi final : public http::Handler {
 public:
  /// `service` and `check` must outlive this. `access` decides which clients may change overrides. Without a
  /// `clock`, the clock of the loop is used.
  AdminApi(AdminService& service, check::CheckApi& check, Access access = Access(),
           PageApi::Clock clock = {});

  std::size_t body_bytes_max(const http::RequestView& request) const override;
  void on_request(const http::RequestView& request, http::Response& response) override;

  /// Stores the prepared text of the rules for `/v1/status`. `rules` must be built from the rules that are in
  /// force now.
  void keep(ShortRules rules);

  /// From now on checks and changes are refused. A node that shuts down calls this before it sends its last
  /// counts, because a later hit or override would be lost. Everything else is still answered.
  void refuse_changes() { is_stopping_ = true; }
  Access& access() { return access_; }

 private:
  /// If not, it writes the refusal.
  bool may_read(const http::RequestView& request, http::Response& response) const;
  void route(const http::RequestView& request, http::Response& response);
  void answer_ready(http::Response& response) const;
  void answer_metrics(http::Response& response);
  void answer_peers(http::Response& response) const;
  void answer_status(http::Response& response);
  void answer_rules(const http::RequestView& request, http::Response& response);
  void answer_top(const http::RequestView& request, http::Response& response);

  AdminService& service_;
  check::CheckApi& check_;
  Access access_;
  OverridesApi overrides_;
  CountersApi counters_;
  BansApi bans_{service_, access_};
  PageApi page_;
  http::QueryScratch scratch_;
  PageApi::Clock clock_;
  bool is_stopping_ = false;

  struct KeptMetrics {
    std::string text;
    Instant until{};
  } metrics_;

  /// The rules as JSON text, with the current overrides.
  const std::string& rules_text(const NodeStatus& status);

  struct KeptRules {
    std::shared_ptr<const RuleSet> rules;  ///< null: nothing is cached
    ShortRules in_short;                   ///< built from `rules`
    struct Overrides {
      std::uint64_t digest = 0;
      std::size_t count = 0;  ///< overrides in force; an expiry changes the count but not the digest
      friend bool operator==(const Overrides&, const Overrides&) = default;
    } overrides;
    std::string with_overrides;    ///< empty if there are no overrides
    std::size_t hidden_count = 0;  ///< of `in_short`
  } rules_;
};

}  // namespace starling::admin
