#include "cli/client/override_body.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <utility>

#include "base/amount_text.hpp"
#include "counter/window.hpp"
#include "rules/duration_text.hpp"
#include "rules/limit_window.hpp"
#include "rules/rules.hpp"

namespace starling::cli {
namespace {

void add_end(Json& body, const OverrideFlags& flags) {
  if (!flags.expires.empty()) body["expires"] = flags.expires;
}

/// If no limit suits a flag, one gets it anyway, and the node says why that is wrong.
void add_details(Json& limits, const OverrideFlags& flags) {
  const auto window_s = [](const Json& limit) {
    return parse_limit_window_s(text_of(limit, "per")).value_or(0);
  };
  const auto is_calendar = [&](const Json& limit) {
    return period_of_window(window_s(limit)) != Period::none;
  };
  const auto [shortest, longest] =
      std::minmax_element(limits.begin(), limits.end(), [&](const Json& a, const Json& b) {
        return std::pair(is_calendar(a), window_s(a)) < std::pair(is_calendar(b), window_s(b));
      });
  if (!flags.burst.empty()) (*shortest)["burst"] = flags.burst;
  if (!flags.starts_on.empty()) (*longest)["starts_on"] = flags.starts_on;
  for (Json& limit : limits)
    if (!flags.time_zone.empty() && (is_calendar(limit) || &limit == &*longest))
      limit["time_zone"] = flags.time_zone;
}

}  // namespace

std::optional<Json> parse_limit(std::string_view text) {
  const std::size_t slash = text.find('/');
  if (slash == std::string_view::npos) return std::nullopt;
  const std::string_view number = text.substr(0, slash);
  const std::string per(text.substr(slash + 1));
  if (!parse_limit_window_s(per)) return std::nullopt;
  if (const auto amount = parse_amount_in_unit(number); amount && amount->hits <= limit_requests_max)
    return Json{{"amount", std::string(number)}, {"per", per}};
  const auto hits = parse_amount(number, LimitUnit::requests);
  if (!hits || *hits > limit_requests_max) return std::nullopt;
  // "50.00" means money, and "1.000" a thousand. As hits, either would lock the caller out.
  if (number.contains('.') && number.find_first_not_of(".0123456789") == std::string_view::npos)
    return std::nullopt;
  return Json{{"requests", *hits}, {"per", per}};
}

std::string wrong_limit(const std::string& text) {
  if (parse_limit(text)) return {};
  return fmt::format(
      "expected AMOUNT/WINDOW: a whole number or an amount with its unit, at most 10^14 hits, and a calendar "
      "period, such as 50usd/month, or a window of whole seconds "
      "from 1s to 366d, such as 2000/10s, found \"{}\"",
      printable(text));
}

std::string wrong_expires(const std::string& text) {
  if (parse_date(text)) return {};
  const auto duration = parse_duration(text);
  if (duration && *duration >= std::chrono::seconds(1) && *duration <= std::chrono::seconds(window_s_max))
    return {};
  return fmt::format(
      "expected a duration from 1s to 366d, such as 30m, 1h or 7d, or a date such as 2027-01-17, found "
      "\"{}\"",
      printable(text));
}

Json subject_body(std::string_view kind, const OverrideFlags& flags) {
  Json body = {{"kind", kind}};
  if (!flags.rule.empty()) body["rule"] = flags.rule;
  if (!flags.principal.empty()) body["principal"] = flags.principal;
  for (const std::string& entry : flags.match) {
    const std::size_t equals = entry.find('=');
    body["match"][entry.substr(0, equals)] = entry.substr(equals + 1);
  }
  if (!flags.as.empty()) body["set_by"] = flags.as;
  return body;
}

Json limits_body(const OverrideFlags& flags) {
  Json body = subject_body("limits", flags);
  if (flags.unlimited) body["unlimited"] = true;
  for (const std::string& text : flags.limits)
    if (auto limit = parse_limit(text)) body["limits"].push_back(std::move(*limit));
  if (body.contains("limits")) add_details(body["limits"], flags);
  if (flags.at_once) body["at_once"] = *flags.at_once;
  add_end(body, flags);
  return body;
}

Json learning_body(const OverrideFlags& flags, bool learning) {
  Json body = subject_body("learning", flags);
  body["learning"] = learning;
  add_end(body, flags);
  return body;
}

Json caller_body(std::string_view kind, const OverrideFlags& flags) {
  Json body = subject_body(kind, flags);
  add_end(body, flags);
  if (!flags.extends.empty()) body["extends"] = flags.extends;
  return body;
}

}  // namespace starling::cli
