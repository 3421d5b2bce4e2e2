#include "admin/override_json.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <array>
#include <charconv>
#include <cmath>
#include <nlohmann/json.hpp>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "admin/json_body.hpp"
#include "base/amount_text.hpp"
#include "base/fingerprint.hpp"
#include "base/shown_text.hpp"
#include "counter/window.hpp"
#include "health/logs/override_texts.hpp"
#include "rules/duration_text.hpp"
#include "rules_file/address_advice.hpp"

namespace starling::admin {
namespace {

using Kind = RuntimeOverride::Kind;

constexpr std::chrono::milliseconds expires_min{1000};
constexpr std::chrono::milliseconds expires_max{std::int64_t{window_s_max} * 1000};

bool has_control(std::string_view text) {
  return std::any_of(text.begin(), text.end(),
                     [](char c) { return (static_cast<unsigned char>(c) < ' ') || c == '\x7f'; });
}

/// Also "1000" and 1000.0, as text and decimal columns are exported.
std::optional<Hits> whole_number_in(const JsonBody& value) {
  if (value.is_number_unsigned()) return value.get<Hits>();
  const std::string text = value.is_string()   ? value.get<std::string>()
                           : value.is_number() ? value.dump()
                                               : "";
  Hits number = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number);
  const std::string_view rest(end, text.data() + text.size());
  const bool is_whole =
      rest.empty() || (rest.front() == '.' && rest.find_first_not_of('0', 1) == std::string_view::npos);
  return error == std::errc{} && is_whole ? std::optional(number) : std::nullopt;
}

/// What a list says about an override, and what a client cannot set.
bool is_only_listed(std::string_view key) {
  return key == "set_on" || key == "set_at" || key == "applies" || key == "note" || key == "with_bursts" ||
         key == "lasting";
}

/// Reads one document. Only the first error is reported.
class Reader {
 public:
  Reader() = default;
  /// For an entry of a batch. It needs no value if it has ended at `now`.
  explicit Reader(WallTime now) : is_listed_(true), now_(now) {}
  std::expected<OverrideChange, std::string> read(const JsonBody& document, bool with_value);

 private:
  void fail(std::string message) {
    if (error_.empty()) error_ = std::move(message);
  }
  void expected(std::string_view what, std::string_view wanted, const JsonBody& value) {
    fail(fmt::format("{}: expected {}, found {}", what, wanted, found(value)));
  }

  void read_member(std::string_view key, const JsonBody& value);
  void read_kind(const JsonBody& value);
  std::string read_text(std::string_view what, const JsonBody& value);
  bool read_flag(std::string_view what, const JsonBody& value);
  void read_match(const JsonBody& value);
  void read_limits(const JsonBody& value);
  Limit read_limit(const JsonBody& value);
  Hits read_amount(const std::string& key, const JsonBody& value);
  void read_detail(const std::string& key, const JsonBody& value);
  void compare_amounts(const JsonBody& limit);
  void read_at_once(const JsonBody& value);
  void read_expires(const JsonBody& value);

  bool is_listed_ = false;
  WallTime now_ = WallTime::min();
  OverrideChange change_;
  bool has_kind_ = false;
  bool has_learning_ = false;
  std::string error_;
};

std::expected<OverrideChange, std::string> Reader::read(const JsonBody& document, bool with_value) {
  for (const auto& [key, value] : document.get_ref<const JsonBody::object_t&>()) read_member(key, value);
  if (change_.expires_at && *change_.expires_at <= now_) with_value = false;
  // Deleting accepts every text, so that any existing override can be deleted.
  for (const Matcher& matcher : change_.what.match)
    if (const std::string advice = with_value ? network_advice(matcher) : ""; !advice.empty())
      fail(fmt::format("match: {}: {}", shown(matcher.key), advice));
  if (!has_kind_)
    fail(fmt::format("kind: expected one of {}, found none", fmt::join(override_kind_names, ", ")));
  if (with_value && change_.what.kind == Kind::learning && !has_learning_)
    fail("learning: expected true or false, found none");
  if (with_value && change_.what.kind != Kind::learning && change_.what.learning)
    fail(fmt::format("learning: expected none with kind {}; leave it out", name(change_.what.kind)));
  const bool is_temporary_block =
      with_value && change_.what.kind == Kind::blocking && change_.end(WallTime{});
  if (!change_.extends.empty() && !is_temporary_block)
    fail("extends: expected it only where a block with `expires` is set; leave it out");
  if (error_.empty()) error_ = with_value ? flaw_text(change_.what) : subject_flaw_text(change_.what);
  if (!error_.empty()) return std::unexpected(std::move(error_));
  return std::move(change_);
}

void Reader::read_member(std::string_view key, const JsonBody& value) {
  RuntimeOverride& what = change_.what;
  // A database writes null for an empty column. Without a rule or a match, an entry would reach too many.
  const bool is_optional = key == "limits" || key == "unlimited" || key == "learning" || key == "at_once" ||
                           key == "expires" || key == "set_by" || key == "principal";
  if ((is_optional && value.is_null()) || (is_listed_ && is_only_listed(key))) return;
  if (key == "kind") {
    read_kind(value);
  } else if (key == "rule") {
    what.rule = read_text(key, value);
  } else if (key == "match") {
    read_match(value);
  } else if (key == "principal") {
    what.principal = read_text(key, value);
  } else if (key == "limits") {
    read_limits(value);
  } else if (key == "unlimited") {
    what.unlimited = read_flag(key, value);
  } else if (key == "learning") {
    has_learning_ = true;
    what.learning = read_flag(key, value);
  } else if (key == "at_once") {
    read_at_once(value);
  } else if (key == "expires" || (is_listed_ && key == "expires_at")) {
    read_expires(value);
  } else if (key == "set_by") {
    change_.set_by = read_text(key, value);
  } else if (key == "extends" && !is_listed_) {
    change_.extends = read_text(key, value);
    if (change_.extends.empty()) expected(key, "the start of an author's name", value);
  } else {
    fail(fmt::format(
        "unknown key {}; expected one of: kind, rule, match, principal, limits, unlimited, learning, "
        "expires, set_by, at_once",
        in_quotes(key)));
  }
}

void Reader::read_kind(const JsonBody& value) {
  has_kind_ = true;
  const auto& names = override_kind_names;
  const auto name = std::find_if(names.begin(), names.end(), [&](std::string_view each) {
    return value.is_string() && value.get_ref<const std::string&>() == each;
  });
  if (name == names.end()) return expected("kind", fmt::format("one of {}", fmt::join(names, ", ")), value);
  change_.what.kind = static_cast<Kind>(name - names.begin());
}

std::string Reader::read_text(std::string_view what, const JsonBody& value) {
  static const std::string wanted = fmt::format("a text of at most {} bytes", override_text_bytes_max);
  if (!value.is_string()) {
    expected(what, wanted, value);
    return {};
  }
  const auto& text = value.get_ref<const std::string&>();
  if (text.size() > override_text_bytes_max)
    fail(fmt::format(
        "{}: expected {}, found {} bytes{}", what, wanted, text.size(),
        what == "principal" || what.starts_with("match")
            ? "; repeat the command with its fingerprint in its place: " + Fingerprint::of(text).text()
            : ""));
  else if (has_control(text))
    fail(fmt::format("{}: expected a text without control characters, found {}", what, found(value)));
  return text;
}

bool Reader::read_flag(std::string_view what, const JsonBody& value) {
  // MariaDB and SQLite have no other booleans than 0 and 1.
  if (value == true || value == 1 || value == "true") return true;
  if (value != false && value != 0 && value != "false") expected(what, "true or false", value);
  return false;
}

void Reader::read_match(const JsonBody& value) {
  if (!value.is_object()) return expected("match", R"(an object such as {"principal":"alice"})", value);
  std::vector<Matcher>& match = change_.what.match;
  for (const auto& [key, text] : value.get_ref<const JsonBody::object_t&>()) {
    if (key.empty() || key.size() > override_text_bytes_max || has_control(key))
      return fail(
          fmt::format("match: a key: expected a text of 1 to {} bytes without control characters, found {}",
                      override_text_bytes_max, in_quotes(key)));
    // A database writes the number of a customer without quotes.
    const bool is_bare = text.is_number_integer() || text.is_boolean();
    match.push_back(Matcher::read(key, is_bare ? text.dump() : read_text("match: " + shown(key), text)));
  }
  std::sort(match.begin(), match.end(), [](const Matcher& a, const Matcher& b) { return a.key < b.key; });
}

void Reader::read_limits(const JsonBody& value) {
  if (!value.is_array())
    return expected("limits", R"(an array such as [{"requests":100,"per":"10s"}])", value);
  std::vector<Limit>& limits = change_.what.limits;
  for (const JsonBody& item : value) {
    const Limit limit = read_limit(item);
    limits.push_back(limit);
  }
}

Limit Reader::read_limit(const JsonBody& value) {
  Limit limit;
  bool has_requests = false;
  bool has_per = false;
  if (!value.is_object()) {
    expected("limits: a limit", R"(an object such as {"requests":100,"per":"10s"})", value);
    return limit;
  }
  if (is_listed_) compare_amounts(value);
  for (const auto& [key, member] : value.get_ref<const JsonBody::object_t&>()) {
    if (key == "amount" && value.contains("requests")) continue;  // lists have both
    if (key == "amount" || parse_unit(key)) {
      if (std::exchange(has_requests, true))
        fail("limits: a limit: expected one amount, found two; remove one");
      limit.requests = read_amount(key, member);
    } else if (key == "burst" || key == "starts_on" || key == "time_zone") {
      read_detail(key, member);
    } else if (key == "per") {
      has_per = true;
      const auto window_s =
          member.is_string() ? parse_limit_window_s(member.get_ref<const std::string&>()) : std::nullopt;
      if (!window_s)
        expected("limits: per",
                 "whole seconds from 1s to 366d, such as 1s, 10s, 1m, 1h, 1d, or day, week, month or year",
                 member);
      if (window_s && change_.warning.empty())
        change_.warning = limit_window_advice(member.get_ref<const std::string&>());
      limit.window_s = window_s.value_or(window_s_min);
    } else {
      fail(
          fmt::format("limits: unknown key {}; expected per, and requests or a unit such as usd; burst, "
                      "starts_on and time_zone are optional",
                      in_quotes(key)));
    }
  }
  if (!has_requests) fail("limits: a limit: expected `requests`, found none");
  if (!has_per) fail(R"(limits: a limit: expected `per`, found none; for example "per":"10s")");
  return limit;
}

Hits Reader::read_amount(const std::string& key, const JsonBody& value) {
  std::optional<LimitUnit>& unit = change_.units.emplace_back();
  if (key == "requests") {
    if (const auto number = whole_number_in(value); number && *number <= limit_requests_max) return *number;
    expected("limits: requests", fmt::format("a whole number from 0 to {}", limit_requests_max), value);
    return 0;
  }
  const std::string text = value.is_string()   ? value.get<std::string>()
                           : value.is_number() ? value.dump()
                                               : "";
  unit = parse_unit(key);
  const auto amount = parse_amount_in_unit(unit ? text + key : text);
  if (amount) unit = amount->unit;
  if (amount && amount->hits <= limit_requests_max) return amount->hits;
  expected("limits: " + key,
           unit ? fmt::format("an amount from 0 to {}", format_amount(limit_requests_max, *unit))
                : "an amount with its unit, such as \"50 usd\"",
           value);
  return 0;
}

// Null counts as absent, because a database writes it for an empty column.
void Reader::read_detail(const std::string& key, const JsonBody& value) {
  if (value.is_null()) return;
  const auto whole = value.is_number() ? whole_number_in(value) : std::nullopt;
  change_.details[change_.what.limits.size()][key] = whole               ? std::to_string(*whole)
                                                     : value.is_number() ? value.dump()
                                                                         : read_text("limits: " + key, value);
}

void Reader::compare_amounts(const JsonBody& limit) {
  if (!limit.contains("requests") || !limit.contains("amount")) return;
  const JsonBody& text = limit["amount"];
  const auto amount =
      text.is_string() ? parse_amount_in_unit(text.get_ref<const std::string&>()) : std::nullopt;
  if (!amount || limit["requests"] != amount->hits)
    fail("limits: a limit: expected the same in `requests` and `amount`, found two amounts; remove one");
}

void Reader::read_at_once(const JsonBody& value) {
  change_.what.at_once = whole_number_in(value);
  if (!change_.what.at_once || change_.what.at_once > limit_requests_max)
    expected("at_once", "a whole number of calls, such as 10", value);
}

void Reader::read_expires(const JsonBody& value) {
  if (value.is_null() || (value.is_string() && value.get_ref<const std::string&>().empty())) return;
  if (const auto seconds = value.is_number_float() ? whole_number_in(std::floor(value.get<double>()))
                                                   : whole_number_in(value)) {
    // From 2001 to 2286. A smaller number may be a duration, and a larger one milliseconds.
    if (*seconds < 1'000'000'000 || *seconds >= 10'000'000'000)
      return expected("expires", "a Unix time in seconds, or a duration with its unit, such as 1h", value);
    change_.expires_at = WallTime(std::chrono::seconds(*seconds));
    return;
  }
  std::string text = value.is_string() ? value.get<std::string>() : "";
  constexpr std::size_t date_size = sizeof "2027-01-17" - 1;
  if (text.size() > date_size && text[date_size] == ' ') text[date_size] = 'T';  // as SQL writes it
  // Go and .NET write this for a time that is not set. As an end, it would cancel the plan.
  if (text.starts_with("0001-")) return expected("expires", "a real time, or null for no end", value);
  change_.expires_at = parse_date(text);
  if (change_.expires_at) return;
  if (parse_date(text + "Z"))
    return expected("expires", "a time with its zone, such as Z or +01:00 at the end", value);
  const auto duration = parse_duration(text);
  if (!duration || *duration < expires_min || *duration > expires_max)
    return expected("expires",
                    "a duration from 1s to 366d, such as 30m, 1h or 7d, or a date such as 2027-01-17", value);
  change_.expires_in = *duration;
}

std::expected<OverrideChange, std::string> parse(std::string_view body, bool with_value) {
  const auto document = parse_object(body);
  if (!document) return std::unexpected(document.error());
  return Reader().read(*document, with_value);
}

}  // namespace

std::expected<OverrideChange, std::string> parse_override_change(std::string_view body) {
  return parse(body, true);
}

std::expected<OverrideChange, std::string> read_listed_override(const JsonBody& entry, WallTime now) {
  if (!entry.is_object()) return std::unexpected(fmt::format("expected an object, found {}", found(entry)));
  return Reader(now).read(entry, true);
}

std::expected<OverrideChange, std::string> parse_override_subject(std::string_view body) {
  return parse(body, false);
}

}  // namespace starling::admin
