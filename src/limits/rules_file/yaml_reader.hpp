/// Reads the parts of one YAML document strictly, and collects errors with file:line:column.
///
/// All readers of parts of a configuration file share one `YamlReader`. Reading continues after an error, so
/// that all mistakes are reported at once. To find out whether a part is valid, compare `errors_count` before
/// and after reading it.
///
/// The hard case is YAML aliases: a small file can repeat a large list ten thousand times. So the length of a
/// list is checked before it is read, and `spend` bounds the memory that the whole document takes.
#pragma once

#include <absl/functional/function_ref.h>
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <array>
#include <initializer_list>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "rules_file/config_file.hpp"
#include "yaml/yaml_tree.hpp"

namespace starling {

class YamlReader {
 public:
  /// Refers to the function, so it must not outlive the call of `read_map`.
  using Field = std::pair<std::string_view, absl::FunctionRef<void(const YamlNode&)>>;
  using Fields = std::initializer_list<Field>;
  using Entry = absl::FunctionRef<void(const YamlEntry&)>;

  /// `text_bytes`: of the whole file.
  YamlReader(std::string file, std::size_t text_bytes)
      : file_(std::move(file)), spent_bytes_max_(std::max(16 * text_bytes, spent_bytes_least)) {}

  void error(Place place, std::string message);
  void expected(const YamlNode& node, std::string_view what, std::string_view wanted);
  void warn(Place place, std::string message);
  /// True if there are too many errors or too much text: stop reading. Further errors are not reported, and
  /// the result is not used.
  bool gives_up() const;
  std::size_t errors_count() const { return errors_count_; }  ///< including those not reported

  /// Reads a map. Each key must be one of `fields`; the name of a unit may have any case.
  void read_map(const YamlNode& node, std::string_view what, Fields fields);
  /// Reads a map with any keys.
  void read_entries(const YamlNode& node, std::string_view what, Entry each);
  /// True if the node is a list of 0 to `count_max` items; otherwise reports an error. `items` is for the
  /// message: "rules".
  bool is_list(const YamlNode& node, std::string_view what, std::string_view items, std::size_t count_max);
  /// The text as it is meant (`yaml/odd_text.hpp`), with a warning if that is not the text as it is.
  std::string_view read_text(const YamlNode& node);
  /// A name of 1 to 256 bytes as it is, because counters and runtime overrides of other nodes are found by
  /// it.
  std::optional<std::string> read_name(const YamlNode& node, std::string_view what);
  /// Accepts `true` and `false`, also as True and TRUE; `yes` and `on` are errors.
  std::optional<bool> read_flag(const YamlNode& node, std::string_view what);
  /// `names` must be in the order of the enumerators.
  template <class Enum, std::size_t count>
  void read_choice(const YamlNode& node, std::string_view what,
                   const std::array<std::string_view, count>& names, Enum& out) {
    const auto name = std::find(names.begin(), names.end(), read_text(node));
    if (name == names.end()) return expected(node, what, fmt::format("{}", fmt::join(names, ", ")));
    out = static_cast<Enum>(name - names.begin());
  }

  /// Counts an entry of `bytes` of text that will be kept. False, with one error, if the document exceeds the
  /// maximum.
  bool spend(const YamlNode& node, std::size_t bytes);

  std::vector<ConfigError> take_errors() { return std::move(errors_); }
  std::vector<ConfigError> take_warnings() { return std::move(warnings_); }

 private:
  static constexpr std::size_t spent_bytes_least = std::size_t{64} * 1024 * 1024;

  void tell_empty(const YamlEntry& entry, std::string_view what);

  std::string file_;
  const std::size_t spent_bytes_max_;  // after aliases are expanded
  std::vector<ConfigError> errors_;
  std::vector<ConfigError> warnings_;
  std::size_t errors_count_ = 0;
  std::size_t spent_bytes_ = 0;
};

}  // namespace starling
