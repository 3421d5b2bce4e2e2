#include "rules/guessed_networks.hpp"

#include <fmt/format.h>

#include "base/letter_case.hpp"
#include "base/shown_text.hpp"

namespace starling {
namespace {

/// The text before "/24"; empty if it has no such ending.
std::string_view before_prefix_length(std::string_view text) {
  const std::size_t slash = text.rfind('/');
  const bool has_length = slash != std::string_view::npos && Network::parse_prefix(text.substr(slash + 1));
  return has_length ? text.substr(0, slash) : std::string_view();
}

/// Envoy's `masked_remote_address` does end with a prefix length, and so may a path.
bool seems_to_hold_addresses(std::string_view key) {
  const std::string name = lower_case(key);
  const auto has = [&](std::string_view part) { return name.contains(part); };
  const bool has_ip = name.starts_with("ip") || name.ends_with("ip") || has("_ip") || has("-ip") ||
                      has("ipv") || has("ip4") || has("ip6");
  return (has_ip || has("addr")) && !has("masked");
}

}  // namespace

std::string guessed_network_advice(const Rule& rule) {
  const auto advice = [](const std::string& effect, const std::string& instead) {
    return fmt::format("{}. To count each network, write `{}` and `by_network: {{ipv4: 24, ipv6: 48}}`",
                       effect, instead);
  };
  for (const Matcher& matcher : rule.match) {
    const bool is_in_value =
        matcher.kind == Matcher::Kind::pattern && before_prefix_length(matcher.text) == "*";
    const std::string_view key =
        is_in_value ? std::string_view(matcher.key) : before_prefix_length(matcher.key);
    if (seems_to_hold_addresses(key))
      return advice(fmt::format("matches no single address, because {} is compared as text",
                                in_quotes(is_in_value ? matcher.text : matcher.key)),
                    fmt::format("{}: \"*\"", shown(key)));
  }
  for (const std::string& written : rule.by.value_or(std::vector<std::string>()))
    if (const std::string_view key = before_prefix_length(written); seems_to_hold_addresses(key))
      return advice(fmt::format("counts all clients together, unless the gateway sends a key named {}",
                                in_quotes(written)),
                    fmt::format("by: [{}]", shown(key)));
  return {};
}

}  // namespace starling
