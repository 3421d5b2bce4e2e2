#include "cli/views/simulation_view.hpp"

#include <fmt/format.h>

#include <cmath>
#include <optional>

#include "rules/duration_text.hpp"

namespace starling::cli {
namespace {

/// "500us", "20ms", "1s": the shortest exact spelling, to a microsecond.
std::string render_delay(Duration delay) {
  const auto us = std::chrono::duration_cast<std::chrono::microseconds>(delay);
  if (us.count() % 1000 == 0 && us.count() != 0)
    return format_duration(std::chrono::duration_cast<std::chrono::milliseconds>(us));
  return fmt::format("{}us", us.count());
}

/// Rounds to four decimals. More digits are noise.
Json rounded(double value) {
  return std::round(value * 1e4) / 1e4;
}

Json rounded(std::optional<double> value) {
  return value ? rounded(*value) : Json();
}

Json summary(const sim::Summary& values) {
  return {{"mean", rounded(values.mean)}, {"p99", rounded(values.p99)}, {"max", rounded(values.max)}};
}

Json percentiles(const sim::Convergence::Percentiles& values) {
  return {{"p50", rounded(values.p50)}, {"p99", rounded(values.p99)}, {"hits", values.watched}};
}

const Json& member(const Json& object, std::string_view key) {
  static const Json nothing;
  const auto found = object.is_object() ? object.find(std::string(key)) : object.end();
  return found == object.end() ? nothing : *found;
}

std::string cell(const Json& value, std::string_view unit) {
  if (!value.is_number()) return "-";
  const double number = value.get<double>();
  return fmt::format("{:.{}f}{}", number, std::abs(number) < 1000 ? 2 : 0, unit);
}

std::string unsettled_note(const Json& document) {
  if (flag_of(document, "settled")) return {};
  return "\nSome nodes did not find each other before the load began; the packet loss is too high for useful "
         "results.\n";
}

Json parameters_json(const sim::ExperimentOptions& options) {
  const bool gossip = options.scheme == sim::Scheme::gossip;
  const std::string sync =
      options.fixed_interval ? render_delay(*options.fixed_interval) : std::string("adaptive");
  Json parameters{{"nodes", options.nodes},
                  {"limit", fmt::format("{}/{}", options.limit.requests,
                                        format_duration(std::chrono::seconds(options.limit.window_s)))},
                  {"load", fmt::format("{:g}x", options.load)},
                  {"spread", name(options.spread)},
                  {"delay", render_delay(options.link.delay)},
                  {"jitter", render_delay(options.link.jitter)},
                  {"loss", fmt::format("{:g}%", options.link.loss * 100)},
                  {"scheme", name(options.scheme)},
                  {"admission", starling::name(options.admission)},
                  {"sync", gossip ? Json(sync) : Json()},
                  {"windows", options.windows},
                  {"seed", options.seed}};
  if (const std::size_t each = options.regions.nodes_each; each != 0) {
    parameters["regions"] = fmt::format("{}x{}", options.nodes / each, each);
    parameters["delay_within"] = render_delay(options.regions.delay_within);
  }
  if (options.limit.burst > 0) parameters["burst"] = options.limit.burst;
  return parameters;
}

}  // namespace

Json simulation_json(const sim::ExperimentOptions& options, const sim::ExperimentResult& result) {
  Json purposes = Json::object();
  for (std::size_t purpose = 0; purpose < purposes_count; ++purpose)
    purposes[std::string(starling::name(static_cast<Purpose>(purpose)))] =
        rounded(result.packets_by_purpose[purpose]);
  return {{"parameters", parameters_json(options)},
          {"settled", result.settled},
          {"offered", result.offered},
          {"admitted", result.admitted},
          {"admitted_pct", rounded(result.admitted_pct_mean)},
          {"over_admission_pct", summary(result.over_admission_pct)},
          {"false_rejection_pct", summary(result.false_rejection_pct)},
          {"waited_pct", rounded(result.waited_pct)},
          {"wait_ms", summary(result.wait_ms)},
          {"packets_per_node_per_window", rounded(result.packets_per_node_per_window)},
          {"bytes_per_node_per_window", rounded(result.bytes_per_node_per_window)},
          {"bytes_between_regions", rounded(result.bytes_between_regions)},
          {"packets_by_purpose", std::move(purposes)},
          {"convergence_ms", percentiles(result.convergence)},
          {"convergence_at_limit_ms", percentiles(result.convergence_at_limit)}};
}

std::string render_simulation(const Json& document) {
  const Json& parameters = member(document, "parameters");
  const auto said = [&](std::string_view key) { return text_of(parameters, key); };
  std::string out =
      fmt::format("{} node(s), limit {}, offered {} ({}), delay {}", said("nodes"),
                  said("limit") + (parameters.contains("burst") ? " with a burst of " + said("burst") : ""),
                  said("load"), said("spread"), said("delay"));
  if (parameters.contains("regions"))
    out += fmt::format(" between regions ({}; {} bytes per node and window), {} within", said("regions"),
                       number_of(document, "bytes_between_regions"), said("delay_within"));
  if (said("jitter") != "0us") out += fmt::format(" plus up to {}", said("jitter"));
  out += fmt::format(", loss {}\n", said("loss"));
  out += said("scheme") == "split" ? std::string("scheme split: limit / nodes each")
                                   : fmt::format("admission {}, sync {}", said("admission"), said("sync"));
  out += fmt::format("; {} window(s), seed {}\n\n", said("windows"), said("seed"));

  const auto row = [&](std::string_view label, std::string_view key, std::string_view unit) {
    const Json& values = member(document, key);
    const auto shown = [&](std::string_view column) { return cell(member(values, column), unit); };
    return std::vector<std::string>{std::string(label), shown("mean"), shown("p50"), shown("p99"),
                                    shown("max")};
  };
  const auto single = [&](std::string_view label, std::string_view key, std::string_view unit) {
    return std::vector<std::string>{std::string(label), cell(member(document, key), unit)};
  };
  std::vector<std::vector<std::string>> rows{
      single("admitted, of the limit", "admitted_pct", " %"),
      row("over-admission", "over_admission_pct", " %"),
      row("false rejections", "false_rejection_pct", " %"),
      row("convergence", "convergence_ms", " ms"),
      row("convergence at the limit", "convergence_at_limit_ms", " ms"),
      single("packets per node, window", "packets_per_node_per_window", ""),
      single("bytes per node, window", "bytes_per_node_per_window", "")};
  if (said("admission") == "strict" || said("admission") == "confirmed")
    rows.insert(rows.end(),
                {single("requests that wait", "waited_pct", " %"), row("their wait", "wait_ms", " ms")});
  out += render_table({"", "MEAN", "P50", "P99", "MAX"}, rows);
  return out + unsettled_note(document);
}

Json crowd_json(const sim::ExperimentOptions& options, const sim::CrowdOptions& crowd,
                const sim::CrowdResult& result) {
  Json parameters = parameters_json(options);
  parameters.erase("load");
  parameters.erase("windows");
  parameters["callers"] = crowd.callers == 0 ? Json("new") : Json(crowd.callers);
  parameters["rate"] = crowd.requests_per_s;
  parameters["seconds"] = crowd.seconds;
  return {{"parameters", std::move(parameters)},
          {"settled", result.settled},
          {"offered", result.offered},
          {"admitted", result.admitted},
          {"limits_used_up", result.spent_count},
          {"excess", result.excess},
          {"excess_most", result.excess_most},
          {"packets_per_request", rounded(result.others.packets)},
          {"bytes_per_request", rounded(result.others.bytes)},
          {"heartbeat_packets_per_request", rounded(result.heartbeats.packets)},
          {"heartbeat_bytes_per_request", rounded(result.heartbeats.bytes)}};
}

std::string render_crowd(const Json& document) {
  const auto said = [&](std::string_view key) { return text_of(member(document, "parameters"), key); };
  const auto row = [&](const char* label, const std::string& prefix) {
    return std::vector<std::string>{label, cell(member(document, prefix + "packets_per_request"), ""),
                                    cell(member(document, prefix + "bytes_per_request"), "")};
  };
  return fmt::format(
      "{} node(s), limit {}, {} callers, {} requests a second for {} s\n"
      "admission {}, delay {}, loss {}, seed {}\n\n{}\n"
      "{} of {} requests were admitted. Callers used up their limit {} time(s).\n"
      "{} request(s) passed beyond it, at most {} for one caller and window.\n{}",
      said("nodes"), said("limit"), said("callers"), said("rate"), said("seconds"), said("admission"),
      said("delay"), said("loss"), said("seed"),
      render_table({"ALL NODES, PER REQUEST", "PACKETS", "BYTES"},
                   {row("without heartbeats", ""), row("heartbeats", "heartbeat_")}),
      text_of(document, "admitted"), text_of(document, "offered"), text_of(document, "limits_used_up"),
      text_of(document, "excess"), text_of(document, "excess_most"), unsettled_note(document));
}

}  // namespace starling::cli
