#include "embed/program_text.hpp"

#include <array>
#include <utility>

namespace starling::embed {
namespace {

constexpr std::array<std::pair<std::string_view, std::string_view>, 3> replaced{{
    {"--config or STARLING_CONFIG", "rules_path"},
    {"`--config FILE`", "rules or rules_path"},
    {"`starling status`", "`Node::status()`"},
}};

bool is_letter(char c) {
  return c >= 'a' && c <= 'z';
}

}  // namespace

std::string program_text(std::string_view message) {
  std::string out;
  out.reserve(message.size());
  const auto skip_one = [&] {
    for (const auto& [from, to] : replaced)
      if (message.starts_with(from)) {
        out += to;
        message.remove_prefix(from.size());
        return;
      }
    const bool begins_word = out.empty() || !(is_letter(out.back()) || out.back() == '-');
    if (begins_word && message.size() > 2 && message.starts_with("--") && is_letter(message[2]))
      message.remove_prefix(2);
    out += message.front();
    message.remove_prefix(1);
  };
  while (!message.empty()) skip_one();
  return out;
}

}  // namespace starling::embed
