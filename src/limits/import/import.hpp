/// Converts the limits of other projects to Starling's rules file, for `starling config import`. Input and
/// output are text.
///
/// Nothing is dropped silently. Everything that cannot be carried over becomes a note with its place. The
/// notes are returned, and also written at the top of the new file. What the other project itself would
/// refuse is an error.
#pragma once

#include <array>
#include <cstdint>
#include <expected>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "import/report.hpp"

namespace starling {

enum class ImportFrom : std::uint8_t { envoy, spinnaker, kong };
inline constexpr std::array<std::string_view, 3> import_from_names{"envoy", "spinnaker", "kong"};

inline constexpr std::size_t import_bytes_max = std::size_t{128} * 1024 * 1024;  ///< of one file
inline constexpr std::size_t import_files_max = 1'000;

/// A rules file has bounds for the length of texts. A node that takes the rules directly has none.
enum class ImportFor : std::uint8_t { file, node };

struct ImportText {
  std::string file;  ///< its name, for messages
  std::string text;
};

/// Reads the texts as one configuration, as the other project does with several files. Returns the rules with
/// notes about them, or all errors at once. `Place::file` is an index in `texts`.
std::expected<Imported, std::vector<ImportError>> import_rules(ImportFrom from,
                                                               std::span<const ImportText> texts,
                                                               ImportFor use = ImportFor::file);
/// The same for one text.
std::expected<Imported, std::vector<ImportError>> import_rules(ImportFrom from, std::string_view text);

/// Returns the text of the new rules file: its source, how to read it, the notes, the rules. `source` is the
/// name of what was imported, a file or a directory.
std::string native_file(const Imported& imported, ImportFrom from, std::string_view source);

/// Puts the place before a message: "rates.yaml:3:5: message".
std::string told(std::string_view file, Place place, std::string_view message);

}  // namespace starling
