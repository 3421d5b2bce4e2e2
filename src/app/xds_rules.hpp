/// Puts the rules of an xDS server in force, together with those of the files.
///
/// While the server has not spoken, the latest rules that the disk or a neighbor has stand in for its own.
/// Everything slow is done in threads: reading, combining, indexing, saving, deleting.
#pragma once

#include <expected>
#include <functional>
#include <memory>
#include <string>
#include <string_view>

#include "io/background.hpp"
#include "io/ticker.hpp"
#include "node/engine_driver.hpp"
#include "xds/client.hpp"

namespace starling {

/// Error: one line that names the setting.
std::expected<xds::Client::Options, std::string> xds_options_of(const Settings& settings);

class XdsRules {
 public:
  /// As `Reloader::Options::prepare`.
  using Prepare = std::function<std::function<void()>(const RuleSet&)>;

  /// The rules that `node` has now are those of the files. `loop`, `node` and `settings` must outlive this.
  XdsRules(Loop& loop, EngineDriver& node, const Settings& settings, xds::Client::Options options,
           Prepare prepare, Log log);
  ~XdsRules();
  XdsRules(const XdsRules&) = delete;
  XdsRules& operator=(const XdsRules&) = delete;

  void on_files(RuleSet rules);

 private:
  struct Received {
    std::shared_ptr<const SharedRules> shared;
    std::shared_ptr<const xds::ServerRules> made;
    std::string version;  // printable
    std::string_view from;
  };

  void tick();
  /// True while rules of a neighbor may arrive, or have arrived and are not in force yet.
  bool has_rules_under_way() const;
  /// `get` runs in a thread.
  void stand_in(std::string_view from, std::function<std::expected<SharedRules, std::string>()> get);
  void take(Received received);
  void combine();
  void save();
  std::uint64_t stamp_ms() const { return latest_.shared ? latest_.shared->stamp_ms : 0; }

  Loop& loop_;
  EngineDriver& node_;
  const Settings& settings_;
  Prepare prepare_;
  Log log_;
  xds::EnvoyModes modes_;
  bool refuses_without_rules_;
  bool needs_domain_;
  std::string path_;  // in --state-dir; empty: not saved
  Instant started_at_ = Loop::now();
  Instant awaited_until_;
  std::shared_ptr<const RuleSet> of_files_;
  Received latest_;
  bool is_current_ = false;  // `latest_` is what the server says now
  bool is_combined_ = true;
  bool has_new_files_ = false;
  Instant save_at_ = never;
  std::shared_ptr<xds::Client> client_;
  BackgroundJob reading_{loop_};
  BackgroundJob combining_{loop_};
  BackgroundJob saving_{loop_};
  Ticker ticker_;
};

}  // namespace starling
