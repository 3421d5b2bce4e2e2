#include "import/spinnaker.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <cstdint>
#include <initializer_list>
#include <limits>
#include <set>
#include <string>
#include <string_view>
#include <utility>

#include "base/shown_text.hpp"
#include "counter/window.hpp"
#include "import/foreign_value.hpp"

namespace starling {
namespace {

constexpr Hits java_int_max = std::numeric_limits<std::int32_t>::max();
constexpr std::string_view app_prefix = "app:";
constexpr std::string_view deck = "deck";

std::string lower(std::string_view text) {
  std::string out(text);
  for (char& c : out)
    if (c >= 'A' && c <= 'Z') c = static_cast<char>(c + ('a' - 'A'));
  return out;
}

/// The form in which Spring compares names: lower case, without dashes and underscores.
std::string canonical(std::string_view name) {
  std::string out = lower(name);
  out.erase(std::remove_if(out.begin(), out.end(), [](char c) { return c == '-' || c == '_'; }), out.end());
  return out;
}

struct Named {
  std::string name;
  std::uint64_t value = 0;
  Place place;
};

struct Listed {
  std::string name;
  Place place;
};

/// The `rateLimit` block; the initial values are Gate's defaults.
struct Block {
  bool enabled = false;
  bool learning = true;
  std::uint64_t capacity = 60;
  std::uint64_t rate_seconds = 10;
  std::vector<Named> capacity_by_principal;
  std::vector<Named> rate_seconds_by_principal;
  std::vector<Named> capacity_by_app;
  std::vector<Listed> enforcing;
  std::vector<Listed> ignoring;
};

const Named* find(const std::vector<Named>& list, std::string_view name) {
  const auto found = std::find_if(list.begin(), list.end(), [&](const Named& n) { return n.name == name; });
  return found == list.end() ? nullptr : &*found;
}

class BlockReader {
 public:
  explicit BlockReader(ImportReport& report) : report_(report) {}

  Block read(const YamlNode& node);
  void read_entry(const YamlEntry& entry, std::string_view key, Block& block);

 private:
  std::vector<Named> read_named(const YamlNode& node, std::string_view what, std::string_view name_key,
                                std::uint64_t max);
  std::vector<Listed> read_names(const YamlNode& node, std::string_view what);
  std::uint64_t read_seconds(const YamlNode& node, std::string_view what);
  void expected(const YamlNode& node, std::string_view what, std::string_view wanted) {
    report_.error(node.place(), fmt::format("{}: expected {}, found {}", what, wanted, node.found()));
  }

  ImportReport& report_;
};

Block BlockReader::read(const YamlNode& node) {
  Block block;
  if (!node.is_map())
    expected(node, "rateLimit", "a map");
  else
    for (const YamlEntry& entry : node.entries()) read_entry(entry, entry.name(), block);
  return block;
}

void BlockReader::read_entry(const YamlEntry& entry, std::string_view key, Block& block) {
  const YamlNode& value = entry.value;
  const std::string name = canonical(key);
  if (value.is_nothing()) return;  // Spring keeps the default
  if (name == "enabled") {
    block.enabled = read_foreign_bool(value, "enabled", report_).value_or(false);
  } else if (name == "learning") {
    block.learning = read_foreign_bool(value, "learning", report_).value_or(true);
  } else if (name == "capacity") {
    block.capacity = read_foreign_number(value, "capacity", java_int_max, report_).value_or(0);
  } else if (name == "rateseconds") {
    block.rate_seconds = read_seconds(value, "rateSeconds");
  } else if (name == "capacitybyprincipal") {
    block.capacity_by_principal = read_named(value, "capacityByPrincipal", "principal", java_int_max);
  } else if (name == "ratesecondsbyprincipal") {
    block.rate_seconds_by_principal = read_named(value, "rateSecondsByPrincipal", "principal", window_s_max);
  } else if (name == "capacitybysourceapp") {
    block.capacity_by_app = read_named(value, "capacityBySourceApp", "sourceapp", java_int_max);
  } else if (name == "enforcing") {
    block.enforcing = read_names(value, "enforcing");
  } else if (name == "ignoring") {
    block.ignoring = read_names(value, "ignoring");
  } else if (name == "redis" || name.starts_with("redis.")) {
    report_.remark(entry.place(),
                   "redis: not needed, because the nodes share their counts by themselves; limits and flags "
                   "that are stored in Redis are not in this file, so they are not carried over");
  } else if (name == "filterorder") {
    report_.remark(entry.place(),
                   "filterOrder: not needed, because the gateway decides when it sends a check");
  } else {
    report_.not_carried(entry.place(), fmt::format("rateLimit: unknown key {}", in_quotes(key)));
  }
}

std::uint64_t BlockReader::read_seconds(const YamlNode& node, std::string_view what) {
  const auto seconds = read_foreign_number(node, what, window_s_max, report_);
  if (seconds && *seconds < window_s_min) expected(node, what, "at least 1 second");
  return std::max<std::uint64_t>(seconds.value_or(window_s_min), window_s_min);
}

std::vector<Named> BlockReader::read_named(const YamlNode& node, std::string_view what,
                                           std::string_view name_key, std::uint64_t max) {
  std::vector<Named> list;
  if (!node.is_list()) {
    expected(node, what, "a list of maps");
    return list;
  }
  for (const YamlNode& item : node.items()) {
    Named named{.name = "", .place = item.place()};
    bool has_value = false;
    for (const YamlEntry& entry : item.entries()) {
      if (canonical(entry.name()) == name_key) {
        named.name = entry.value.text();
      } else if (canonical(entry.name()) == "override") {
        has_value = true;
        named.value = max == window_s_max ? read_seconds(entry.value, what)
                                          : read_foreign_number(entry.value, what, max, report_).value_or(0);
      } else {
        report_.not_carried(entry.place(), fmt::format("{}: unknown key {}", what, in_quotes(entry.name())));
      }
    }
    if (named.name.empty() || !has_value) {
      const std::string_view key = name_key == "principal" ? name_key : "sourceApp";
      report_.error(item.place(),
                    fmt::format("{}: expected a map with `{}` and `override`, found {}", what, key,
                                !item.is_map() ? item.found()
                                : has_value    ? fmt::format("no `{}`", key)
                                               : "no `override`"));
    } else if (find(list, named.name) != nullptr)
      report_.remark(item.place(), fmt::format("{}: {} is in the list already; only the first entry counts",
                                               what, in_quotes(named.name)));
    else
      list.push_back(std::move(named));
  }
  return list;
}

std::vector<Listed> BlockReader::read_names(const YamlNode& node, std::string_view what) {
  std::vector<Listed> names;
  if (node.is_text()) {  // Spring reads "a, b" as a list
    std::string_view rest = node.text();
    while (!rest.empty()) {
      const std::size_t comma = std::min(rest.find(','), rest.size());
      std::string_view one = rest.substr(0, comma);
      while (one.starts_with(' ')) one.remove_prefix(1);
      while (one.ends_with(' ')) one.remove_suffix(1);
      if (!one.empty()) names.push_back(Listed{std::string(one), node.place()});
      rest.remove_prefix(std::min(comma + 1, rest.size()));
    }
    return names;
  }
  if (!node.is_list()) expected(node, what, "a list of names");
  for (const YamlNode& item : node.items()) {
    if (!item.is_text() || item.text().empty())
      expected(item, what, "a name");
    else
      names.push_back(Listed{std::string(item.text()), item.place()});
  }
  return names;
}

/// Gate knows anonymous callers as `anonymous-<address>` and configures them all as `anonymous`.
Matcher principal_matcher(const std::string& name) {
  return Matcher{.key = "principal",
                 .kind = name == "anonymous" ? Matcher::Kind::prefix : Matcher::Kind::equal,
                 .text = name};
}

class SpinnakerRuleMaker {
 public:
  SpinnakerRuleMaker(const Block& block, ImportReport& report) : block_(block), report_(report) {}

  Rule make();

 private:
  bool enforces_app(std::string_view app) const;
  bool can_be_matched(std::string_view name, const Place& place, std::string_view what);
  void add_principals(Rule& rule);
  void add_apps(Rule& rule);
  void add_callers(Rule& rule);
  void add_override(Rule& rule, std::vector<Matcher> match, std::uint64_t capacity, std::uint64_t seconds);
  void exempt(Rule& rule, std::vector<Matcher> match);
  static Matcher app_matcher(std::string_view name) {
    return Matcher{.key = "source_app", .kind = Matcher::Kind::equal, .text = std::string(name)};
  }

  const Block& block_;
  ImportReport& report_;
};

bool SpinnakerRuleMaker::enforces_app(std::string_view app) const {
  return std::any_of(block_.enforcing.begin(), block_.enforcing.end(), [&](const Listed& listed) {
    return lower(listed.name) == std::string(app_prefix) + lower(app);
  });
}

bool SpinnakerRuleMaker::can_be_matched(std::string_view name, const Place& place, std::string_view what) {
  if (!name.contains('*')) return true;
  report_.not_carried(
      place, fmt::format("{}: a `*` within a name, as in {}, has no counterpart", what, in_quotes(name)));
  return false;
}

void SpinnakerRuleMaker::add_override(Rule& rule, std::vector<Matcher> match, std::uint64_t capacity,
                                      std::uint64_t seconds) {
  Override exception;
  exception.match = std::move(match);
  exception.limits = {Limit{.requests = capacity, .window_s = static_cast<std::uint32_t>(seconds)}};
  rule.overrides.push_back(std::move(exception));
}

void SpinnakerRuleMaker::exempt(Rule& rule, std::vector<Matcher> match) {
  Override exception;
  exception.match = std::move(match);
  exception.unlimited = true;
  rule.overrides.push_back(std::move(exception));
}

void SpinnakerRuleMaker::add_principals(Rule& rule) {
  std::vector<Named> principals = block_.capacity_by_principal;
  for (const Named& named : block_.rate_seconds_by_principal)
    if (find(principals, named.name) == nullptr) principals.push_back(named);
  for (const Named& named : principals) {
    if (!can_be_matched(named.name, named.place, "principal")) continue;
    const Matcher principal = principal_matcher(named.name);
    const Named* capacity = find(block_.capacity_by_principal, named.name);
    const Named* seconds = find(block_.rate_seconds_by_principal, named.name);
    const std::uint64_t window_s = seconds != nullptr ? seconds->value : block_.rate_seconds;
    add_override(rule, {principal}, capacity != nullptr ? capacity->value : block_.capacity, window_s);
    // The window is the principal's, but the capacity may be the application's.
    if (capacity == nullptr)
      for (const Named& app : block_.capacity_by_app)
        if (!app.name.contains('*') && (lower(app.name) != deck || enforces_app(deck)))
          add_override(rule, {principal, app_matcher(app.name)}, app.value, window_s);
    if (!enforces_app(deck)) exempt(rule, {principal, app_matcher(deck)});
    if (principal.kind == Matcher::Kind::prefix)
      report_.remark(named.place,
                     "anonymous: matches every principal that begins with it, such as anonymous-192.0.2.1; "
                     "each has its own counters");
    if (rule.overrides.size() > overrides_per_rule_max) return;
  }
}

void SpinnakerRuleMaker::add_apps(Rule& rule) {
  for (const Named& app : block_.capacity_by_app) {
    if (lower(app.name) == deck && !enforces_app(deck)) {
      report_.remark(app.place,
                     "deck is exempt from limits unless `app:deck` is in `enforcing`, so this has no effect");
      continue;
    }
    if (!can_be_matched(app.name, app.place, "sourceApp")) continue;
    add_override(rule, {app_matcher(app.name)}, app.value, block_.rate_seconds);
    rule.overrides.back().learning = !(block_.enabled && enforces_app(app.name));
    report_.remark(
        app.place,
        fmt::format(
            "{}: Starling compares this name exactly, Gate ignores upper and lower case; its limit {}",
            in_quotes(app.name),
            *rule.overrides.back().learning ? "is in learning mode, because Gate enforces it only if "
                                              "`enabled` is true and `app:` with this name is in `enforcing`"
                                            : "is enforced"));
  }
  if (!enforces_app(deck)) exempt(rule, {app_matcher(deck)});
}

void SpinnakerRuleMaker::add_callers(Rule& rule) {
  const auto add = [&](const std::vector<Listed>& from, std::vector<Caller>& to, bool enforcing) {
    std::set<std::string_view> seen;
    for (const Listed& listed : from) {
      if (!seen.insert(listed.name).second) {
        report_.remark(listed.place, fmt::format("{} is in the list already", in_quotes(listed.name)));
        continue;
      }
      const std::string name = lower(listed.name);
      if (name.starts_with(app_prefix)) {
        const std::string app = name.substr(app_prefix.size());
        const bool known =
            app == deck || std::any_of(block_.capacity_by_app.begin(), block_.capacity_by_app.end(),
                                       [&](const Named& n) { return lower(n.name) == app; });
        if (!enforcing || !known)
          report_.not_carried(
              listed.place,
              fmt::format("{} has no effect: only applications with their own capacity are enforced by name",
                          in_quotes(listed.name)));
        else
          report_.remark(listed.place,
                         "`app:` entries: Gate reads them only from Redis; they are carried over with the "
                         "intended meaning");
        continue;
      }
      if (!can_be_matched(listed.name, listed.place, enforcing ? "enforcing" : "ignoring")) continue;
      const Matcher principal = principal_matcher(listed.name);
      if (principal.kind == Matcher::Kind::prefix)
        to.push_back(Caller{.principal = "", .match = {principal}});
      else
        to.push_back(Caller{.principal = listed.name, .match = {}});
    }
  };
  for (const Listed& listed : block_.enforcing)
    if (std::any_of(block_.ignoring.begin(), block_.ignoring.end(),
                    [&](const Listed& other) { return other.name == listed.name; }))
      report_.remark(listed.place,
                     fmt::format("{} is in `enforcing` and in `ignoring`: Gate enforces the limit; Starling "
                                 "only counts, so that a mistake blocks no traffic",
                                 in_quotes(listed.name)));
  if (block_.enabled) {
    add(block_.enforcing, rule.enforcing, true);
  } else {
    for (const Listed& listed : block_.enforcing)
      report_.not_carried(listed.place, fmt::format("enforcing: {} is not enforced while the limiter is off",
                                                    in_quotes(listed.name)));
  }
  add(block_.ignoring, rule.ignoring, false);
  if (!block_.capacity_by_app.empty() && !(rule.enforcing.empty() && rule.ignoring.empty()))
    report_.remark(block_.capacity_by_app.front().place,
                   "capacityBySourceApp: for these applications Gate ignores the principals in `enforcing` "
                   "and `ignoring`; Starling applies these lists first");
}

Rule SpinnakerRuleMaker::make() {
  Rule rule;
  rule.name = "per-principal";
  rule.match = {Matcher{.key = "principal", .kind = Matcher::Kind::any, .text = ""}};
  rule.limits = {
      Limit{.requests = block_.capacity, .window_s = static_cast<std::uint32_t>(block_.rate_seconds)}};
  add_principals(rule);
  add_apps(rule);
  add_callers(rule);
  return rule;
}

/// The value at the end of a path of keys; null if there is none.
const YamlNode* find_path(const YamlNode& node, std::initializer_list<std::string_view> path) {
  const YamlNode* found = &node;
  for (const std::string_view key : path)
    if (found != nullptr) found = found->find(key);
  return found;
}

/// Replaces a SpinnakerService by Gate's profiles in it, and leaves out other Kubernetes resources.
std::vector<YamlNode> profiles_in(std::span<const YamlDocument> documents, YamlTree& tree,
                                  ImportReport& report) {
  std::vector<YamlNode> profiles;
  for (const auto& [document, number, is_from_a_map] : documents) {
    if (manifest_kind(document).empty()) profiles.push_back(document);
    if (manifest_kind(document) != "SpinnakerService") continue;
    if (const YamlNode* gate = find_path(document, {"spec", "spinnakerConfig", "profiles", "gate"}))
      profiles.push_back(*gate);
    const YamlNode* files = find_path(document, {"spec", "spinnakerConfig", "files"});
    if (files == nullptr) continue;
    for (const YamlEntry& file : files->entries()) {
      if (!file.name().starts_with("profiles__gate")) continue;
      const std::string_view text = file.value.text();
      const auto read = tree.read(text, {.bytes_max = text.size(), .values_max = text.size()},
                                  {.before = file.place(), .is_place = true});
      if (read)
        profiles.insert(profiles.end(), read->begin(), read->end());
      else
        report.error(read.error().place, read.error().message);
    }
  }
  return profiles;
}

/// Finds the `rateLimit` block in the profiles. It can also be written as single keys such as
/// `rateLimit.capacity: 100`.
std::optional<Block> find_block(std::span<const YamlNode> profiles, ImportReport& report) {
  std::optional<Block> block;
  BlockReader reader(report);
  constexpr std::string_view wanted = "ratelimit";
  for (const YamlNode& profile : profiles) {
    for (const YamlEntry& entry : profile.entries()) {
      const std::string key = canonical(entry.name());
      if (key == wanted) {
        if (block)
          report.not_carried(
              entry.place(),
              "a second `rateLimit` block: only the first one is read; import one profile at a time");
        else
          block = reader.read(entry.value);
      } else if (key.starts_with(std::string(wanted) + '.')) {
        if (!block) block.emplace();
        reader.read_entry(entry, entry.name().substr(entry.name().find('.') + 1), *block);
      }
    }
  }
  return block;
}

}  // namespace

std::optional<Imported> import_spinnaker(std::span<const YamlDocument> documents, YamlTree& tree,
                                         ImportReport& report) {
  const Place start = documents.empty() ? Place{} : documents.front().root.place();
  const auto block = find_block(profiles_in(documents, tree, report), report);
  if (!block) {
    report.error(
        start,
        "expected a `rateLimit` (or `rate-limit`) block at the top level, as in Gate's gate.yml, or in "
        "a SpinnakerService below spec.spinnakerConfig.profiles.gate, found none");
    return std::nullopt;
  }
  Imported imported;
  imported.rules.rules.push_back(SpinnakerRuleMaker(*block, report).make());
  imported.rules.learning = block->learning || !block->enabled;
  if (!block->enabled)
    report.remark(start,
                  "enabled: it is not true, so Gate denies no requests; here the rule is in learning mode, "
                  "which denies none either");
  imported.explanation = {
      "The gateway must send `principal` (the user, or anonymous-<address> for callers without a name) and,",
      "if known, `source_app` (Gate's header X-RateLimit-App). Only the `rateLimit` block of the imported",
      "file was read; its other keys were ignored. Gate exempts `deck`, Spinnaker's front end,",
      "unless `app:deck` is in `enforcing`.",
  };
  return imported;
}

}  // namespace starling
