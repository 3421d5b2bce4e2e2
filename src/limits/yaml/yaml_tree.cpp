#include "yaml/yaml_tree.hpp"

#include <fmt/format.h>
#include <yaml-cpp/depthguard.h>
#include <yaml-cpp/eventhandler.h>
#include <yaml-cpp/yaml.h>

#include <algorithm>
#include <istream>
#include <optional>
#include <streambuf>
#include <unordered_map>
#include <unordered_set>
#include <utility>

#include "base/shown_text.hpp"
#include "base/surrogates.hpp"

namespace starling {
namespace {

/// Thrown to stop the parser, which has no other way to stop; caught in this file.
struct Refused {
  YamlError error;
};

/// Lets the parser read a text without a copy of it.
class TextBuffer final : public std::streambuf {
 public:
  explicit TextBuffer(std::string_view text) {
    char* begin = const_cast<char*>(text.data());  // only read: there is no put area
    setg(begin, begin, begin + text.size());
  }
};

class TreeBuilder final : public YAML::EventHandler {
 public:
  TreeBuilder(std::pmr::memory_resource& memory, const YamlBounds& bounds, const YamlOrigin& origin,
              std::vector<YamlError>& faults)
      : memory_(memory), bounds_(bounds), origin_(origin), faults_(faults) {}

  Place place_of(const YAML::Mark& mark) const {
    const Place& before = origin_.before;
    if (origin_.is_place) return before;
    if (mark.is_null()) return {.file = before.file};
    return {
        .line = before.line + mark.line + 1, .column = before.column + mark.column + 1, .file = before.file};
  }

  /// The documents so far, except empty ones.
  std::span<const YamlNode> take_documents() { return keep(std::span<const YamlNode>(documents_)); }

  void OnDocumentStart(const YAML::Mark& mark) override {
    // After a stray `,` the parser returns empty documents without end.
    if (documents_count_ > 0 && mark.pos == started_at_)
      throw Refused{{place_of(mark),
                     "expected the end of the file or a new line, found more text; is there a stray `,` or "
                     "bracket?"}};
    if (++documents_count_ > bounds_.documents_max)
      throw Refused{{place_of(mark),
                     fmt::format("expected at most {} YAML documents, found more", bounds_.documents_max)}};
    started_at_ = mark.pos;
    anchors_.clear();
  }
  void OnDocumentEnd() override {}

  void OnNull(const YAML::Mark& mark, YAML::anchor_t anchor) override {
    count(1, mark);
    add(YamlNode(place_of(mark)), 1, anchor);
  }
  void OnScalar(const YAML::Mark& mark, const std::string& tag, YAML::anchor_t anchor,
                const std::string& value) override {
    count(1, mark);
    add(YamlNode(place_of(mark), keep(value), tag == "!"), 1, anchor);
  }
  void OnAlias(const YAML::Mark& mark, YAML::anchor_t anchor) override {
    const auto found = anchors_.find(anchor);
    if (found == anchors_.end())
      throw Refused{
          {place_of(mark),
           "expected an alias of an earlier value, found an alias inside the value that it refers to"}};
    count(found->second.values_count, mark);
    // The value keeps its original place: that is the text that the user has to change.
    add(found->second.node, found->second.values_count, YAML::NullAnchor);
  }
  void OnSequenceStart(const YAML::Mark& mark, const std::string&, YAML::anchor_t anchor,
                       YAML::EmitterStyle::value) override {
    open(true, mark, anchor);
  }
  void OnMapStart(const YAML::Mark& mark, const std::string&, YAML::anchor_t anchor,
                  YAML::EmitterStyle::value) override {
    open(false, mark, anchor);
  }
  void OnSequenceEnd() override {
    const Open done = open_.back();
    const auto items = keep(std::span(std::as_const(waiting_)).subspan(done.first));
    close(YamlNode(done.place, items));
  }
  void OnMapEnd() override {
    const Open done = open_.back();
    entries_.clear();
    merged_.clear();
    for (std::size_t i = done.first; i + 1 < waiting_.size(); i += 2) {
      const YamlEntry entry{waiting_[i], waiting_[i + 1]};
      if (!entry.key.is_text())
        fault(entry.place(), fmt::format("expected a text as key, found {}", entry.key.found()));
      else if (entry.name() == "<<" && !entry.key.is_quoted())
        merged_.push_back(entry.value);
      else
        entries_.push_back(entry);
    }
    drop_repeated();
    if (!merged_.empty()) merge_all();
    close(YamlNode(done.place, keep(std::span<const YamlEntry>(entries_))));
  }

 private:
  /// A list or a map whose end is not reached.
  struct Open {
    Place place;
    bool is_list = false;
    YAML::anchor_t anchor = YAML::NullAnchor;
    std::size_t first = 0;   ///< its first value in `waiting_`
    std::size_t before = 0;  ///< `values_count_` without it
  };
  struct Anchored {
    YamlNode node;
    std::size_t values_count = 0;
  };

  template <class T>
  std::span<const T> keep(std::span<const T> values) {
    if (values.empty()) return {};
    auto* copy = static_cast<T*>(memory_.allocate(values.size_bytes(), alignof(T)));
    std::uninitialized_copy(values.begin(), values.end(), copy);
    return {copy, values.size()};
  }
  std::string_view keep(const std::string& text) {
    const auto copy = keep(std::span<const char>(text));
    return {copy.data(), copy.size()};
  }

  void fault(Place place, std::string message) {
    if (faults_.size() < YamlTree::faults_max) faults_.push_back({place, std::move(message)});
  }

  void count(std::size_t more, const YAML::Mark& mark) {
    values_count_ += more;
    if (values_count_ > bounds_.values_max)
      throw Refused{{place_of(mark), fmt::format("expected at most {} values, found more (aliases count as "
                                                 "often as they are used)",
                                                 bounds_.values_max)}};
  }

  void open(bool is_list, const YAML::Mark& mark, YAML::anchor_t anchor) {
    if (open_.size() == bounds_.depth_max)
      throw Refused{{place_of(mark),
                     fmt::format("expected at most {} levels of nesting, found more", bounds_.depth_max)}};
    open_.push_back(Open{.place = place_of(mark),
                         .is_list = is_list,
                         .anchor = anchor,
                         .first = waiting_.size(),
                         .before = values_count_});
    count(1, mark);
  }

  void close(const YamlNode& node) {
    const Open done = open_.back();
    open_.pop_back();
    waiting_.resize(done.first);
    add(node, values_count_ - done.before, done.anchor);
  }

  void add(const YamlNode& node, std::size_t values_count, YAML::anchor_t anchor) {
    if (anchor != YAML::NullAnchor) anchors_[anchor] = Anchored{node, values_count};
    if (open_.size() == 2 && waiting_.size() - open_.back().first == bounds_.outer_items_max &&
        open_.back().is_list)
      throw Refused{{node.place(), std::string(bounds_.outer_items_message)}};
    if (!open_.empty())
      waiting_.push_back(node);
    else if (!node.is_nothing())
      documents_.push_back(node);
  }

  /// Removes entries whose key is there already.
  void drop_repeated() {
    constexpr std::size_t compared_one_by_one_max = 16;
    std::unordered_set<std::string_view> names;
    const bool is_large = entries_.size() > compared_one_by_one_max;
    std::size_t kept = 0;
    for (const YamlEntry& entry : entries_) {
      const auto begin = entries_.begin();
      const bool is_new = is_large
                              ? names.insert(entry.name()).second
                              : std::none_of(begin, begin + static_cast<std::ptrdiff_t>(kept),
                                             [&](const YamlEntry& e) { return e.name() == entry.name(); });
      if (is_new)
        entries_[kept++] = entry;
      else
        fault(entry.place(), fmt::format("duplicate key {}; remove one of the two", in_quotes(entry.name())));
    }
    entries_.resize(kept);
  }

  /// Adds the entries of each `<<`, except for keys that the map already has.
  void merge_all() {
    std::unordered_set<std::string_view> names;
    for (const YamlEntry& entry : entries_) names.insert(entry.name());
    for (const YamlNode& source : merged_) {
      if (source.is_list())
        for (const YamlNode& item : source.items()) merge(item, names);
      else
        merge(source, names);
    }
  }
  void merge(const YamlNode& source, std::unordered_set<std::string_view>& names) {
    if (!source.is_map())
      throw Refused{
          {source.place(), fmt::format("expected a map to merge with `<<`, found {}", source.found())}};
    for (const YamlEntry& entry : source.entries())
      if (names.insert(entry.name()).second) entries_.push_back(entry);
  }

  std::pmr::memory_resource& memory_;
  const YamlBounds& bounds_;
  const YamlOrigin& origin_;
  std::vector<YamlError>& faults_;
  std::vector<YamlNode> documents_;
  std::vector<Open> open_;
  std::vector<YamlNode> waiting_;  // for the end of their list or map; of a map each key before its value
  std::unordered_map<YAML::anchor_t, Anchored> anchors_;
  std::size_t values_count_ = 0;
  std::size_t documents_count_ = 0;
  int started_at_ = 0;  // the last document
  // Scratch of `OnMapEnd`:
  std::vector<YamlEntry> entries_;
  std::vector<YamlNode> merged_;
};

}  // namespace

const YamlNode* YamlNode::find(std::string_view key) const {
  const auto all = entries();
  const auto entry =
      std::find_if(all.begin(), all.end(), [&](const YamlEntry& e) { return e.name() == key; });
  return entry == all.end() ? nullptr : &entry->value;
}

std::string YamlNode::found() const {
  switch (kind_) {
    case Kind::nothing:
      return "nothing";
    case Kind::text:
      return in_quotes(text());
    case Kind::list:
      return "a list";
    case Kind::map:
      return "a map";
  }
  return "something else";
}

std::expected<std::span<const YamlNode>, YamlError> YamlTree::read(std::string_view text,
                                                                   const YamlBounds& bounds,
                                                                   const YamlOrigin& origin) {
  if (text.size() > bounds.bytes_max)
    return std::unexpected(YamlError{{.file = origin.before.file},
                                     fmt::format("expected at most {} bytes, found more", bounds.bytes_max)});
  const std::size_t faults_before = faults_.size();
  TreeBuilder builder(*memory_, bounds, origin, faults_);
  try {
    TextBuffer buffer(text);
    std::istream stream(&buffer);
    YAML::Parser parser(stream);
    while (parser.HandleNextDocument(builder)) {
    }
    return builder.take_documents();
  } catch (const Refused& refused) {
    return std::unexpected(refused.error);
  } catch (const YAML::DeepRecursion& exception) {
    return std::unexpected(
        YamlError{builder.place_of(exception.mark),
                  fmt::format("expected at most {} levels of nesting, found more", bounds.depth_max)});
  } catch (const YAML::Exception& exception) {
    if (exception.msg.starts_with(YAML::ErrorMsg::INVALID_UNICODE))
      if (const std::string joined = with_joined_surrogates(text); joined != text) {
        faults_.resize(faults_before);
        return read(joined, bounds, origin);
      }
    return std::unexpected(YamlError{builder.place_of(exception.mark),
                                     fmt::format("{}{}", yaml_syntax_error, shown(exception.msg))});
  }
}

}  // namespace starling
