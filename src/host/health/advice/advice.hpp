/// Advice for operators: what to do next about a node, most urgent first.
///
/// One cause makes one item: what follows from it is not listed. A condition is listed for as long as it
/// lasts. An event is to do while it repeats, and then a note until it is ten minutes old.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "health/status.hpp"

namespace starling {

struct Advice {
  std::string_view code;  ///< stable, snake_case, for programs; docs/advice.md lists all codes
  std::string text;       ///< one line
  bool is_note = false;   ///< good to know; nothing is wrong
};

/// `starling usage` looks for these among the codes that peers send.
inline constexpr std::string_view damaged_file_code = "saved_counts_damaged";
inline constexpr std::string_view unread_file_code = "saved_counts_incomplete";

std::vector<Advice> advice_of(const NodeStatus& status);

/// Only the texts.
std::vector<std::string> advice(const NodeStatus& status);

/// The codes of the things to do, each once, with commas between them.
std::string codes_to_do(const std::vector<Advice>& advice);

/// "healthy", "1 thing to do", "3 things to do".
std::string verdict(const std::vector<Advice>& advice);

}  // namespace starling
