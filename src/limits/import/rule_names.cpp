#include "import/rule_names.hpp"

#include <fmt/format.h>

#include <cstddef>
#include <utility>

#include "base/keyed_hash.hpp"

namespace starling {
namespace {

constexpr std::size_t name_bytes_max = 240;  // the rules file accepts 256; the rest is for an appended number

/// Cuts a text to `bytes_max`, but not within a UTF-8 character.
std::string cut(const std::string& text, std::size_t bytes_max = name_bytes_max) {
  if (text.size() <= bytes_max) return text;
  std::size_t end = bytes_max;
  while (end > 0 && (static_cast<unsigned char>(text[end]) & 0xC0U) == 0x80U) --end;
  return text.substr(0, end);
}

}  // namespace

std::string RuleNames::shortened(const std::string& name) {
  if (name.size() <= name_bytes_max) return name;
  const std::string end = fmt::format("-{:016x}", KeyedHash(name).cluster_tag());
  return cut(name, name_bytes_max - end.size()) + end;
}

void RuleNames::begin_group(std::string prefix) {
  prefix_ = std::move(prefix);
  ++group_;
}

std::string RuleNames::take(const std::string& wanted) {
  std::string base = wanted.empty() ? "rule" : cut(wanted);
  if (const auto other = taken_.find(base); other != taken_.end() && other->second != group_)
    base = cut(prefix_ + '.' + base);
  std::string name = base;
  for (std::size_t number = 2; !taken_.emplace(name, group_).second; ++number)
    name = fmt::format("{}-{}", base, number);
  return name;
}

}  // namespace starling
