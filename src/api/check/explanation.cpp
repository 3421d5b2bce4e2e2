#include "check/explanation.hpp"

#include <iterator>
#include <utility>

#include "base/format.hpp"
#include "base/json_text.hpp"

namespace starling::check {

void append_explanation(std::string& out, const Decision& decision, const Explained& about) {
  const auto append = std::back_inserter(out);
  fmt::format_to(append, R"({{"allowed":{},"learned":{},"truncated":{},"failed":{},"domain":)",
                 decision.allowed, decision.learned, decision.truncated, about.failed);
  append_json_string(out, about.domain);
  out += R"(,"entries":{)";
  for (std::size_t i = 0; i < about.entries.size(); ++i) {
    if (i > 0) out += ',';
    append_json_string(out, about.entries[i].key);
    out += ':';
    append_json_string(out, about.entries[i].value);
  }
  out += R"(},"counted_as":{)";
  bool more = false;
  for (const Entry& entry : about.entries) {
    if (entry.counted_as.empty()) continue;
    if (std::exchange(more, true)) out += ',';
    append_json_string(out, entry.key);
    out += ':';
    append_json_string(out, entry.counted_as);
  }
  out += R"(},"node":)";
  append_json_string(out, about.node_name);
  if (!about.not_counted.empty()) {
    out += R"(,"not_counted":)";
    append_json_string(out, about.not_counted);
  }
  if (decision.delay_ms > 0) fmt::format_to(append, R"(,"delay_ms":{})", decision.delay_ms);
  if (!decision.message.empty()) {
    out += R"(,"message":)";
    append_json_string(out, decision.message);
  }
  out += R"(,"limits":[)";
  bool first = true;
  for (const LimitStatus& limit : decision.limits) {
    out += first ? R"({"rule":)" : R"(,{"rule":)";
    first = false;
    append_json_string(out, limit.rule);
    const auto amount = [&](std::uint64_t hits) { return limit.only_bills ? "null" : std::to_string(hits); };
    fmt::format_to(append,
                   R"(,"source":"{}","hits":{},"unlimited":{},"limit":{},"window_s":{},"window_id":{},)"
                   R"("used":{},"remaining":{},"reset_ms":{},"allowed":{},"denial":"{}","enforced":{},)"
                   R"("contradiction":{},"counted":{},"exceeded":{},"unit":"{}","held":{})",
                   name(limit.source), limit.hits, limit.unlimited, amount(limit.limit), limit.window_s,
                   limit.window_id, limit.used, amount(limit.remaining), limit.reset_ms, limit.allowed,
                   name(limit.denial), limit.enforced, limit.contradiction, limit.counted, limit.exceeded,
                   name(limit.unit), limit.held);
    if (limit.kind() == LimitKind::calendar) fmt::format_to(append, R"(,"period":"{}")", name(limit.period));
    if (limit.rate > 0) fmt::format_to(append, R"(,"rate":{},"per_s":{})", limit.rate, limit.per_s);
    if (limit.shrunk_by > 0) fmt::format_to(append, R"(,"shrunk_to":{})", limit.limit - limit.shrunk_by);
    if (limit.only_bills) out += R"(,"only_bills":true)";
    if (limit.paused_ms > 0) out += R"(,"paused":true)";
    if (!decision.allowed && &limit == decision.tightest) out += R"(,"decides":true)";
    out += '}';
  }
  out += "]}";
}

}  // namespace starling::check
