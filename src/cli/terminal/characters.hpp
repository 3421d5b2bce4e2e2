/// Prepares text for a terminal: escapes control characters (`base/visible_text`) and measures text in
/// columns.
///
/// Names, rules and advice come from other machines, so they can contain anything. Tables are aligned by the
/// columns that a terminal draws, not by the number of bytes.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

#include "base/visible_text.hpp"

namespace starling::cli {

using starling::Character;
using starling::first_character;
using starling::is_harmless;

/// `text` with every character escaped that is not harmless on a terminal, as in `base/visible_text`.
std::string printable(std::string_view text);

/// Number of terminal columns that `text` takes. Colour escape sequences take none.
std::size_t columns_of(std::string_view text);

/// The longest prefix of `line` that fits into `columns_max` columns. All colour escape sequences of the line
/// are kept, those after the cut too, so that no colour stays on.
std::string cut_to_columns(std::string_view line, std::size_t columns_max);

}  // namespace starling::cli
