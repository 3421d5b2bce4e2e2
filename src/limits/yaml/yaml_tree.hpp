/// Reads YAML text into a tree in which every value has its line and column.
///
/// The tree of yaml-cpp (YAML::Node) is not sufficient, for four reasons:
/// - It takes some 600 bytes for each value; this one takes 24 and the text. A file with 100,000 callers has
///   more than a million values.
/// - `YAML::Load` reads only the first document of a text, and `YAML::LoadAll` may never end on an invalid
///   one.
/// - Aliases share the value that they refer to. So a file of a few lines can have billions of values for
///   code that walks the tree. Here every use of an alias counts towards `YamlBounds::values_max`.
/// - It does not support merge keys (`<<: *defaults`).
///
/// So the tree is built from the events of yaml-cpp's parser.
#pragma once

#include <cstddef>
#include <cstdint>
#include <expected>
#include <memory>
#include <memory_resource>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace starling {

/// A place in a text. Line and column start at 1; line 0 is the text as a whole.
struct Place {
  int line = 0;
  int column = 0;
  std::uint16_t file = 0;  ///< number of the text, if the caller reads several

  friend bool operator==(const Place&, const Place&) = default;
};

struct YamlError {
  Place place;
  std::string message;  ///< expected, found, what to do
};

/// The beginning of the message if a text is no YAML.
inline constexpr std::string_view yaml_syntax_error = "expected YAML, found an error in it: ";

struct YamlBounds {
  std::size_t bytes_max = 0;
  std::size_t values_max = 0;  ///< with aliases expanded
  std::size_t depth_max = 100;
  std::size_t documents_max = 1'000;
  /// Of a list that is a value of the outermost map. Beyond it the parser stops at once.
  std::size_t outer_items_max = ~std::size_t{0};
  std::string_view outer_items_message = {};  ///< the error message for that
};

struct YamlEntry;

/// A value, as a view into its `YamlTree`: cheap to copy.
class YamlNode {
 public:
  enum class Kind : std::uint8_t { nothing, text, list, map };  ///< nothing: null, or no value

  YamlNode() = default;
  explicit YamlNode(Place place) : YamlNode(place, Kind::nothing, nullptr, 0) {}
  YamlNode(Place place, std::string_view text, bool is_quoted)
      : YamlNode(place, Kind::text, text.data(), text.size()) {
    is_quoted_ = is_quoted;
  }
  YamlNode(Place place, std::span<const YamlNode> items)
      : YamlNode(place, Kind::list, items.data(), items.size()) {}
  YamlNode(Place place, std::span<const YamlEntry> entries);

  Place place() const { return {.line = line_, .column = column_, .file = file_}; }
  bool is_nothing() const { return kind_ == Kind::nothing; }
  bool is_text() const { return kind_ == Kind::text; }
  bool is_list() const { return kind_ == Kind::list; }
  bool is_map() const { return kind_ == Kind::map; }
  /// True if the text is in quotes or in a block (`|`, `>`), so that its first and last characters are meant.
  bool is_quoted() const { return is_quoted_; }

  // Empty if the value is of another kind:
  std::string_view text() const {
    return is_text() ? std::string_view(static_cast<const char*>(data_), size_) : std::string_view();
  }
  std::span<const YamlNode> items() const {
    return is_list() ? std::span(static_cast<const YamlNode*>(data_), size_) : std::span<const YamlNode>();
  }
  std::span<const YamlEntry> entries() const;

  /// The value of a key; null if the key is missing or this is not a map.
  const YamlNode* find(std::string_view key) const;
  /// What an error message says was found: "\"abc\"", "a map", "a list" or "nothing".
  std::string found() const;

 private:
  YamlNode(Place place, Kind kind, const void* data, std::size_t size)
      : data_(data),
        size_(static_cast<std::uint32_t>(size)),
        line_(place.line),
        column_(place.column),
        file_(place.file),
        kind_(kind) {}

  const void* data_ = nullptr;
  std::uint32_t size_ = 0;
  std::int32_t line_ = 0;
  std::int32_t column_ = 0;
  std::uint16_t file_ = 0;
  Kind kind_ = Kind::nothing;
  bool is_quoted_ = false;
};

struct YamlEntry {
  YamlNode key;  ///< a text
  YamlNode value;

  std::string_view name() const { return key.text(); }
  Place place() const { return key.place(); }
};

inline YamlNode::YamlNode(Place place, std::span<const YamlEntry> entries)
    : YamlNode(place, Kind::map, entries.data(), entries.size()) {}

inline std::span<const YamlEntry> YamlNode::entries() const {
  return is_map() ? std::span(static_cast<const YamlEntry*>(data_), size_) : std::span<const YamlEntry>();
}

/// Where a text stands that is itself a value in a YAML file.
struct YamlOrigin {
  Place before;           ///< added to the places in the text; its `file` is theirs
  bool is_place = false;  ///< all values have the place `before`, because line ends are not those of the file
};

/// The values of one or more texts, and their memory.
class YamlTree {
 public:
  static constexpr std::size_t faults_max = 100;

  YamlTree() : memory_(std::make_unique<std::pmr::monotonic_buffer_resource>()) {}

  /// Reads a text and returns its documents except empty ones, valid as long as the tree. Errors, with their
  /// place: invalid YAML, and a text that exceeds one of the bounds.
  ///
  /// A key that is there twice and a key that is no text are left out and added to `faults`.
  std::expected<std::span<const YamlNode>, YamlError> read(std::string_view text, const YamlBounds& bounds,
                                                           const YamlOrigin& origin = {});

  /// At most `faults_max`.
  const std::vector<YamlError>& faults() const { return faults_; }

 private:
  std::unique_ptr<std::pmr::monotonic_buffer_resource> memory_;
  std::vector<YamlError> faults_;
};

}  // namespace starling
