#include "frontend/denial_reason.hpp"

#include <algorithm>
#include <array>
#include <cstring>
#include <iterator>

#include "base/amount_text.hpp"
#include "base/format.hpp"
#include "base/json_text.hpp"
#include "frontend/ranked_limits.hpp"

namespace starling {
namespace {

constexpr std::uint64_t day_s = 86'400;

/// "100 per 10 s", "25 usd per month".
std::string what_is_exceeded(const LimitStatus& limit) {
  std::string text = format_amount(limit.rate > 0 ? limit.rate : limit.limit, limit.unit);
  if (limit.unit != LimitUnit::requests) text.append(" ").append(name(limit.unit));
  if (limit.rate > 0)
    return fmt::format("{} per {} s with a burst of {}", text, limit.per_s,
                       format_amount(limit.limit, limit.unit));
  return limit.period == Period::none ? fmt::format("{} per {} s", text, limit.window_s)
                                      : fmt::format("{} per {}", text, name(limit.period));
}

/// Why a limit denies although it is not used up; empty if it is.
std::string_view passing_reason(Denial denial) {
  switch (denial) {
    case Denial::in_flight:
      return "calls in progress have reserved the remaining limit";
    case Denial::held_back:
      return "the remaining limit is held back for a moment";
    case Denial::unproved:
      return "the rate limiter could not confirm in time that the limit has room";
    case Denial::share:
      return "a part of the rate limiter cannot be reached, and the other part has used its share";
    case Denial::isolated:
      return "a part of the rate limiter cannot be reached";
    case Denial::full:
      return "the rate limiter has no room for a new caller";
    case Denial::banned:
      return "banned for breaking the limit";
    case Denial::crowded:
      return "the service is busy, and this caller has used its share";
    default:
      return {};
  }
}

}  // namespace

bool is_denied_by_running_calls(const Decision& decision) {
  return !decision.allowed && std::ranges::all_of(decision.limits, [](const LimitStatus& limit) {
    return limit.allowed || !limit.enforced || limit.denial == Denial::in_flight ||
           limit.kind() == LimitKind::at_once;
  });
}

void append_denial_reason(std::string& out, const Decision& decision, const LimitStatus* tightest) {
  if (!decision.message.empty()) return append_json_characters(out, decision.message);
  if (tightest == nullptr) {
    out += "rate limit exceeded";
    return;
  }
  if (const std::string_view reason = passing_reason(tightest->denial); !reason.empty()) {
    fmt::format_to(std::back_inserter(out), "rate limited: {}; retry in {} s", reason,
                   (tightest->reset_ms + 999) / 1000);
    return;
  }
  if (tightest->kind() == LimitKind::at_once) {
    fmt::format_to(std::back_inserter(out), "rate limit exceeded: {} calls at the same time",
                   tightest->limit);
    return;
  }
  if (tightest->limit == 0) {
    out +=
        tightest->paused_ms == 0
            ? "rate limit exceeded: this caller is blocked; a retry cannot pass"
            : fmt::format("rate limit exceeded: this caller is blocked; retry in {} s", reset_s(*tightest));
    return;
  }
  if (denies_for_ever(*tightest)) {
    fmt::format_to(std::back_inserter(out),
                   "rate limit exceeded: a cost of {} is more than the limit allows, {}; a retry cannot pass",
                   format_amount(std::max<std::uint64_t>(tightest->hits, 1), tightest->unit),
                   what_is_exceeded(*tightest));
    return;
  }
  if (const std::uint64_t far_s = tightest->retry_after_max_s == 0 ? 0 : far_reset_s(decision); far_s > 0) {
    fmt::format_to(std::back_inserter(out), "rate limit exceeded: {}; the quota resets in {} {}",
                   what_is_exceeded(*tightest), far_s >= 2 * day_s ? (far_s + day_s - 1) / day_s : far_s,
                   far_s >= 2 * day_s ? "days" : "s");
    return;
  }
  if (tightest->unit != LimitUnit::requests || tightest->period != Period::none || tightest->rate > 0) {
    fmt::format_to(std::back_inserter(out), "rate limit exceeded: {}; retry in {} s",
                   what_is_exceeded(*tightest), retry_after_s(decision));
    return;
  }
  // Build the text here and append it once: fmt::format_to or single appends are a noticeable part of the
  // cost of a denial.
  constexpr std::size_t digits_max = 20;
  constexpr std::string_view words = "rate limit exceeded:  per  s; retry in  s";
  std::array<char, words.size() + 3 * digits_max> text;
  char* end = text.data();
  const auto put = [&](std::string_view part) {
    std::memcpy(end, part.data(), part.size());
    end += part.size();
  };
  const auto put_number = [&](std::uint64_t number) {
    const fmt::format_int digits(number);
    put({digits.data(), digits.size()});
  };
  put("rate limit exceeded: ");
  put_number(tightest->limit);
  put(" per ");
  put_number(tightest->window_s);
  put(" s; retry in ");
  put_number(retry_after_s(decision));
  put(" s");
  out.append(text.data(), static_cast<std::size_t>(end - text.data()));
}

}  // namespace starling
