#include "cli/views/call_simulation_view.hpp"

#include <fmt/format.h>

#include <chrono>
#include <cmath>

#include "rules/duration_text.hpp"

namespace starling::cli {
namespace {

Json with_one_decimal(double value) {
  return std::round(value * 10) / 10;
}

std::string in_ms(Duration duration) {
  return format_duration(std::chrono::duration_cast<std::chrono::milliseconds>(duration));
}

std::string decimal(const Json& document, std::string_view key) {
  const Json& value = member_of(document, key);
  return value.is_number() ? fmt::format("{:.1f}", value.get<double>()) : "-";
}

}  // namespace

Json call_simulation_json(const sim::CallOptions& options, const sim::CallResult& result) {
  const Hits expected = options.expected_cost == 0 ? options.cost : options.expected_cost;
  const bool holds = options.charging == sim::Charging::hold;
  return {{"parameters",
           {{"nodes", options.nodes},
            {"limit", fmt::format("{}/{}", options.limit.requests,
                                  format_duration(std::chrono::seconds(options.limit.window_s)))},
            {"at_once", options.at_once ? Json(*options.at_once) : Json()},
            {"load", fmt::format("{:g}x", options.load)},
            {"spread", name(options.spread)},
            {"call_cost", options.cost},
            {"expected_cost", holds ? Json(expected) : Json()},
            {"call_time", in_ms(options.length)},
            {"charge", name(options.charging)},
            {"faults", options.faults},
            {"windows", options.windows},
            {"seed", options.seed}}},
          {"offered", result.offered},
          {"permitted", result.permitted},
          {"spent_pct",
           {{"first", with_one_decimal(result.spent_pct_first)},
            {"mean", with_one_decimal(result.spent_pct.mean)},
            {"max", with_one_decimal(result.spent_pct.max)}}},
          {"running", {{"mean", with_one_decimal(result.running_mean)}, {"max", result.running_most}}},
          {"stuck", result.stuck}};
}

std::string render_call_simulation(const Json& document) {
  const Json& parameters = member_of(document, "parameters");
  const auto said = [&](std::string_view key) { return text_of(parameters, key); };
  const Json& spent = member_of(document, "spent_pct");
  const Json& running = member_of(document, "running");
  std::string out =
      fmt::format("{} node(s), limit {}, {} at once, calls of {} each and {} long, offered {} ({})\n",
                  said("nodes"), said("limit"), text_of(parameters, "at_once", "any number"),
                  said("call_cost"), said("call_time"), said("load"), said("spread"));
  out += fmt::format("until its cost is known, a call counts as {}; {} window(s), {}seed {}\n\n",
                     said("charge") == "hold"    ? "the average cost of a call"
                     : said("charge") == "later" ? "nothing"
                                                 : "the highest possible cost",
                     said("windows"), flag_of(parameters, "faults") ? "with faults, " : "", said("seed"));
  out += render_table({"", "FIRST WINDOW", "MEAN", "MAX"},
                      {{"spent, of the limit", decimal(spent, "first") + " %", decimal(spent, "mean") + " %",
                        decimal(spent, "max") + " %"},
                       {"calls running", "", decimal(running, "mean"), text_of(running, "max")}});
  out += fmt::format("\n{} of {} calls were permitted\n", text_of(document, "permitted"),
                     text_of(document, "offered"));
  if (number_of(document, "stuck") > 0)
    out += fmt::format("{} still counted two leases after the last call\n", text_of(document, "stuck"));
  return out;
}

}  // namespace starling::cli
