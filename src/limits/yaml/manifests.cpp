#include "yaml/manifests.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <utility>

#include "base/shown_text.hpp"
#include "yaml/line_hints.hpp"

namespace starling {
namespace {

std::string_view text_at(const YamlNode& node, std::string_view key) {
  const YamlNode* found = node.find(key);
  return found != nullptr ? found->text() : std::string_view();
}

class Unwrapper {
 public:
  Unwrapper(YamlTree& tree, std::string_view text, const YamlBounds& bounds)
      : tree_(tree), text_(text), bounds_(bounds) {}

  /// Returns an error, or nothing.
  std::optional<YamlError> add(const YamlDocument& document);
  Unwrapped take() { return std::move(unwrapped_); }

 private:
  std::optional<YamlError> add_text(const YamlEntry& entry);
  YamlOrigin origin_of(const YamlNode& value);

  YamlTree& tree_;
  const std::string_view text_;
  const YamlBounds& bounds_;
  std::optional<YamlLines> lines_;
  Unwrapped unwrapped_;
};

std::optional<YamlError> Unwrapper::add(const YamlDocument& document) {
  const YamlNode& node = document.root;
  const std::string_view kind = manifest_kind(node);
  const YamlNode* items = node.find("items");
  if (kind.ends_with("List") && items != nullptr) {
    for (const YamlNode& item : items->items())
      if (auto error = add({.root = item})) return error;
    return std::nullopt;
  }
  if (kind != "ConfigMap") {
    unwrapped_.documents.push_back(document);
    return std::nullopt;
  }
  if (const YamlNode* data = node.find("data"))
    for (const YamlEntry& entry : data->entries())
      if (auto error = add_text(entry)) return error;
  return std::nullopt;
}

std::optional<YamlError> Unwrapper::add_text(const YamlEntry& entry) {
  const std::string what = fmt::format("the ConfigMap's {}", in_quotes(entry.name()));
  const auto documents = tree_.read(entry.value.text(), bounds_, origin_of(entry.value));
  if (!documents) {
    YamlError error = documents.error();
    if (entry.name().ends_with(".yaml") || entry.name().ends_with(".yml")) return error;
    unwrapped_.skipped.push_back({entry.place(), fmt::format("{} is not YAML, so it is not read", what)});
    return std::nullopt;
  }
  std::size_t number = 0;
  for (const YamlNode& document : *documents) {
    if (document.is_map())
      unwrapped_.documents.push_back({.root = document, .number = number++, .is_from_a_map = true});
    else if (unwrapped_.skipped.empty() || unwrapped_.skipped.back().place != entry.place())
      unwrapped_.skipped.push_back(
          {entry.place(), fmt::format("{} is no configuration, so it is not read", what)});
  }
  return std::nullopt;
}

/// The lines of a text after `|` are those of the file, only indented. In any other form the text has other
/// lines than the file.
YamlOrigin Unwrapper::origin_of(const YamlNode& value) {
  if (!lines_) lines_.emplace(text_);
  const Place place = value.place();
  const std::string_view first = lines_->line(place.line);
  const auto column = static_cast<std::size_t>(place.column) - 1;
  if (column >= first.size() || first[column] != '|') return {.before = place, .is_place = true};
  const auto indentation = [](std::string_view text) {
    return static_cast<int>(std::min(text.find_first_not_of(' '), text.size()));
  };
  const std::string_view inner = value.text().substr(0, value.text().find('\n'));
  return {.before = {.line = place.line,
                     .column = indentation(lines_->line(place.line + 1)) - indentation(inner),
                     .file = place.file}};
}

}  // namespace

std::string_view manifest_kind(const YamlNode& node) {
  return text_at(node, "apiVersion").empty() ? std::string_view() : text_at(node, "kind");
}

std::expected<Unwrapped, YamlError> unwrap_manifests(YamlTree& tree, std::span<const YamlNode> documents,
                                                     std::string_view text, const YamlBounds& bounds) {
  Unwrapper unwrapper(tree, text, bounds);
  std::size_t number = 0;
  for (const YamlNode& document : documents)
    if (auto error = unwrapper.add({.root = document, .number = number++}))
      return std::unexpected(std::move(*error));
  return unwrapper.take();
}

}  // namespace starling
