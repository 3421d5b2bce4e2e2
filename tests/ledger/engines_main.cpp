/// Lets `engines.py` use a `VirtualCluster`: one command in each line of standard input, with tabs between
/// its words. Each answer is a line with the wall clock in ms and JSON documents, whose fields have the names
/// of the HTTP interfaces. Lists are written as `key=value,key=value`, and amounts in hits.
#include <fmt/format.h>

#include <algorithm>
#include <cstdlib>
#include <iostream>
#include <stdexcept>
#include <string>

#include "base/amount_text.hpp"
#include "rules/duration_text.hpp"
#include "rules_file/config_file.hpp"
#include "virtual_cluster.hpp"

namespace starling::ledger {
namespace {

using std::chrono::milliseconds;
using Node = VirtualCluster::Node;

std::string_view take(std::string_view& rest, char separator) {
  const std::string_view first = rest.substr(0, rest.find(separator));
  rest.remove_prefix(std::min(first.size() + 1, rest.size()));
  return first;
}

std::uint64_t magnitude(std::string_view text) {
  return static_cast<std::uint64_t>(std::abs(std::stoll(std::string(text))));
}

template <class Rows, class Format>
std::string json_list(const Rows& rows, Format format) {
  std::string text;
  for (const auto& row : rows) text += (text.empty() ? "" : ",") + format(row);
  return "[" + text + "]";
}

std::string json_of(const Decision& decision) {
  const std::string limits = json_list(decision.limits, [](const LimitStatus& limit) {
    return fmt::format(R"({{"rule":"{}","unlimited":{},"window_s":{},"period":"{}","limit":{},)"
                       R"("remaining":{},"reset_ms":{},"denial":"{}","counted":{},"enforced":{}}})",
                       limit.rule, limit.unlimited, limit.window_s, name(limit.period), limit.limit,
                       limit.remaining, limit.reset_ms, name(limit.denial), limit.counted, limit.enforced);
  });
  const bool waits = !decision.allowed && decision.tightest->denial != Denial::cost;
  return fmt::format(R"({{"allowed":{},"lease":"{}","wait_ms":{},"limits":{}}})", decision.allowed,
                     decision.lease, waits ? std::to_string(decision.tightest->reset_ms) : "null", limits);
}

std::string json_of(const std::vector<CounterView>& counters) {
  return json_list(counters, [](const CounterView& row) {
    return fmt::format(R"({{"rule":"{}","window_s":{},"period":"{}","reset_ms":{},"used":{},)"
                       R"("slid_in":{},"held":{},"running":{}}})",
                       row.rule, has_window(row.kind) ? row.window_s : 0, name(row.period), row.reset_ms,
                       row.used, row.slid_in, row.held, row.running);
  });
}

std::string json_of(const TopView& top) {
  return json_list(top.rows, [](const TopRow& row) {
    return fmt::format(R"({{"rule":"{}","principal":"{}","window_s":{},"per":"{}","used":{}}})",
                       row.named ? row.rule : "", row.principal, row.window_s,
                       format_limit_window(row.window_s), row.used);
  });
}

/// The status with which `/v1/report` answers.
std::string status_of(const Decision& decision) {
  if (decision.lease_end == LeaseEnd::unknown || decision.uncounted == Uncounted::other_unit ||
      decision.uncounted == Uncounted::late)
    return "400";
  return decision.uncounted == Uncounted::full || decision.uncounted == Uncounted::too_much ? "507" : "200";
}

class Commands {
 public:
  std::string answer(std::string_view line) {
    rest_ = line;
    const std::string documents = run(word());
    return fmt::format("{}\t{}\n", wall().time_since_epoch().count(), documents);
  }

 private:
  std::string run(std::string_view command) {
    if (command == "look") return look();
    if (command == "check") return check(node());
    if (command == "addend") return addend(node());
    if (command == "report") return report(node());
    if (command == "end") return end(node());
    if (command == "correct") return correct(node());
    if (command == "override") return set_override(node());
    if (command == "top") return top(node());
    if (command == "fill") return fill(node());
    operate(command);
    return "null";
  }

  void operate(std::string_view command) {
    if (command == "pass") return cluster_->pass(milliseconds(number()));
    if (command == "skip") return cluster_->skip(milliseconds(number()));
    if (command == "start") return cluster_->start(number());
    if (command == "ready") return cluster_->wait_ready();
    if (command == "stop") return cluster_->stop(number());
    if (command == "kill") return cluster_->kill(number());
    if (command == "copy") return cluster_->copy_directory(number());
    if (command == "cut") return cluster_->cut_off(number());
    if (command == "heal") return cluster_->cut_off({});
    if (command == "rules") return set_rules();
    if (command != "new") throw std::runtime_error(fmt::format("expected a command, found '{}'", command));
    cluster_ =
        std::make_unique<VirtualCluster>(VirtualCluster::Options{.seed = number(),
                                                                 .begin = WallTime(milliseconds(number())),
                                                                 .delay = milliseconds(number()),
                                                                 .shares_directory = number() != 0});
  }

  void set_rules() {
    std::string text(rest_);
    std::replace(text.begin(), text.end(), '\t', '\n');
    const auto file = parse_config(text, "rules.yaml");
    if (!file) throw std::runtime_error(file.error().front().to_string());
    cluster_->set_rules(file->rules);
  }

  /// One document for each node.
  std::string look() {
    const Request request = about_caller();
    std::string documents;
    for (std::size_t index = 0; index < VirtualCluster::nodes_count; ++index) {
      Engine& engine = *cluster_->node(index).engine;
      const std::string decision = json_of(engine.peek(request, now(), wall()));
      documents += fmt::format("[{},{}]\t", decision, json_of(engine.admin().counters(request, wall())));
    }
    return documents;
  }

  /// Lets time pass while the request waits for a strict limit.
  CountedDecision decide(Node& at, const Request& request) {
    late_.reset();
    const CountedDecision decision = at.engine->decide(request, now(), wall(), BeginsCall::yes, MayWait::yes);
    if (decision.waiting == 0) return decision;
    while (true) {
      cluster_->step();
      late_ = at.engine->take_decided();
      if (late_) return late_->decision();
    }
  }

  std::string check(Node& at) {
    Request request = about_caller();
    request.hits = number();
    const CountedDecision decision = decide(at, request);
    // The clock is a little later by now, which may be in the next millisecond.
    const WallTime decided_at = late_ ? late_->at() : wall();
    return fmt::format("[{},{}]", decided_at.time_since_epoch().count(), json_of(decision));
  }

  std::string addend(Node& at) {
    const Request request = about_caller();
    descriptor_.hits = number();
    return decide(at, request).allowed ? "true" : "false";
  }

  std::string report(Node& at) {
    Request request = about_caller();
    request.is_report = true;
    const std::vector<CallCost> amounts = costs();
    if (amounts.size() == 1 && !amounts[0].unit) {
      descriptor_.hits = amounts[0].hits;
      descriptor_.is_refund = amounts[0].is_refund;
    } else {
      request.costs = amounts;
    }
    return status_of(at.engine->decide(request, now(), wall()));
  }

  std::string end(Node& at) {
    const std::string_view lease = word();
    const std::vector<CallCost> amounts = costs();
    return status_of(at.engine->decide({.hits = 0, .lease = lease, .costs = amounts}, now(), wall()));
  }

  std::string correct(Node& at) {
    const Request request = about_caller();
    const std::string_view rule = word();
    const Hits used = number();
    const auto window_s = parse_limit_window_s(word());
    const auto count = at.engine->admin().correct(request, rule, used, "ledger", now(), wall(), at, window_s);
    if (!count) return "false";

    // As the admin API does.
    const bool has_slots =
        used == 0 && !window_s && at.engine->admin().end_calls(request, rule, now(), wall()).value_or(false);
    return *count > 0 || has_slots ? "true" : "false";
  }

  std::string set_override(Node& at) {
    RuntimeOverride what;
    if (word() == "learning") what.kind = RuntimeOverride::Kind::learning;
    what.rule = word();
    for (const Entry& entry : list())
      what.match.push_back({.key = std::string(entry.key), .text = std::string(entry.value)});
    const std::string_view value = word();
    if (value == "delete")
      return fmt::to_string(at.engine->admin().clear_override(what, "ledger", now(), wall(), at).has_value());
    what.learning = value == "on";
    what.unlimited = value == "unlimited";
    for (const Entry& limit : list())
      what.limits.push_back({magnitude(limit.value), parse_limit_window_s(limit.key).value_or(0)});
    return fmt::to_string(at.engine->admin().set_override(what, {}, "ledger", now(), wall(), at).has_value());
  }

  std::string top(Node& at) {
    const TopQuery::By by = word() == "usage" ? TopQuery::By::usage : TopQuery::By::hits;
    return json_of(
        at.engine->admin().top({.rule = "", .by = by, .rows_max = top_rows_max}, now(), wall(), at));
  }

  /// New callers come until one is not counted.
  std::string fill(Node& at) {
    const std::string_view key = word();
    for (std::uint32_t caller = 0; caller <= VirtualCluster::small_table_counters; ++caller) {
      const std::string value = std::to_string(caller);
      const Entry entry{key, value};
      const Descriptor descriptor{std::span(&entry, 1)};
      if (!at.engine->decide({.descriptors = std::span(&descriptor, 1)}, now(), wall()).limits[0].counted)
        return "true";
    }
    return "false";
  }

  std::string_view word() { return take(rest_, '\t'); }
  std::uint64_t number() { return magnitude(word()); }
  Node& node() { return cluster_->node(number()); }

  std::vector<Entry> list() {
    std::vector<Entry> entries;
    for (std::string_view rest = word(); !rest.empty();)
      entries.push_back({take(rest, '='), take(rest, ',')});
    return entries;
  }

  std::vector<CallCost> costs() {
    std::vector<CallCost> amounts;
    for (const Entry& entry : list()) {
      amounts.push_back({.hits = magnitude(entry.value), .is_refund = entry.value.starts_with('-')});
      if (entry.key != "hits") amounts.back().unit = parse_unit(entry.key);
    }
    return amounts;
  }

  Request about_caller() {
    entries_ = list();
    descriptor_ = {.entries = entries_};
    return {.descriptors = std::span(&descriptor_, 1), .hits = 0};
  }

  Instant now() const { return cluster_->now(); }
  WallTime wall() const { return cluster_->wall(); }

  std::unique_ptr<VirtualCluster> cluster_;
  std::optional<LateDecision> late_;
  std::string_view rest_;  // of the line
  std::vector<Entry> entries_;
  Descriptor descriptor_;
};

}  // namespace
}  // namespace starling::ledger

int main() {
  std::ios::sync_with_stdio(false);
  starling::ledger::Commands commands;
  for (std::string line; std::getline(std::cin, line);) std::cout << commands.answer(line) << std::flush;
}
