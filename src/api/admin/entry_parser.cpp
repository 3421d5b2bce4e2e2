#include "admin/entry_parser.hpp"

#include <utility>

#include "admin/json_values.hpp"

namespace starling::admin {

std::expected<const JsonBody*, std::string> EntryParser::parse(std::string_view text) {
  if (const JsonBody* entry = parse_by_plan(text)) return entry;
  auto entry = parse_json(text);
  if (!entry) return std::unexpected(std::move(entry).error());
  other_ = std::move(*entry);
  return &other_;
}

const JsonBody* EntryParser::parse_by_plan(std::string_view text) {
  // Together, these keep the plans at a few MiB.
  constexpr std::size_t text_bytes_max = 512;
  constexpr std::size_t plans_max = 1000;
  if (text.size() > text_bytes_max || !text.starts_with('{') || !text.ends_with('}')) return nullptr;
  JsonValues members = JsonValues::inside(text);
  for (std::string_view key = members.next(); key != R"("match")"; key = members.next())
    if (members.next().empty()) return nullptr;
  const std::string_view match_text = members.next();
  auto match = parse_object(match_text);
  if (!match) return nullptr;
  plan_text_.assign(text).replace(static_cast<std::size_t>(match_text.data() - text.data()),
                                  match_text.size(), "null");
  auto plan = plans_.find(plan_text_);
  if (plan == plans_.end()) {
    auto parsed = parse_object(plan_text_);
    if (!parsed) return nullptr;
    if (plans_.size() == plans_max) plans_.clear();
    plan = plans_.emplace(plan_text_, std::move(*parsed)).first;
  }
  plan->second["match"] = std::move(*match);
  return &plan->second;
}

}  // namespace starling::admin
