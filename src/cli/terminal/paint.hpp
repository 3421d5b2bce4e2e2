/// Colours for states and verdicts in the output. The text alone always says the same.
///
/// Pipes and logs get no escape sequences: `automatic` uses colours only on a terminal, only if TERM is set
/// and not "dumb", and not if NO_COLOR is set (https://no-color.org).
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>

namespace starling::cli {

enum class Hue : std::uint8_t { plain, good, warning, bad, faint };

enum class ColourChoice : std::uint8_t { automatic, always, never };

/// `environment` returns the value of a variable, or null if it is not set.
bool wants_colour(ColourChoice choice, bool is_terminal,
                  const std::function<const char*(const char*)>& environment);

class Paint {
 public:
  Paint() = default;  ///< without colours
  explicit Paint(bool on) : on_(on) {}

  /// `text` in that colour, with a reset after it. An empty text stays empty.
  std::string operator()(Hue hue, std::string_view text) const;

 private:
  bool on_ = false;
};

}  // namespace starling::cli
