/// The screen of --watch on a terminal: a header, a line for an error, and as many lines of the answer as
/// fit. Nothing wraps or scrolls, so that the next frame can overwrite this one.
#pragma once

#include <cstddef>
#include <string>
#include <vector>

namespace starling::cli {

struct TerminalSize {
  std::size_t rows = 24;
  std::size_t columns = 80;
};

struct WatchFrame {
  std::string header;
  std::string problem;  ///< one line; empty: no problem
  std::string body;     ///< several lines, may have colours
};

/// Cuts the frame to the rows and columns of the terminal. If lines are left out, the last line says how
/// many.
std::vector<std::string> fit(const WatchFrame& frame, TerminalSize size);

/// The escape sequences and text that overwrite the screen with `lines`. The screen is not cleared first,
/// which would flicker.
std::string repaint(const std::vector<std::string>& lines);

}  // namespace starling::cli
