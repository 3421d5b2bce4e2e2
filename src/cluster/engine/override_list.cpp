#include "engine/override_list.hpp"

#include <algorithm>
#include <iterator>
#include <string>
#include <utility>

#include "engine/secret_overrides.hpp"

namespace starling {
namespace {

/// For notes and hints. Only a value such as a region is in more overrides.
constexpr std::size_t same_value_max = 100;
constexpr std::size_t samples_per_key = 8;

/// The table's order differs for renamed rules, and for secrets that are stored in full.
void sort_as_shown(std::vector<OverrideView>& views) {
  const auto is_before = [](const OverrideView& a, const OverrideView& b) {
    return in_reading_order(a.what, b.what);
  };
  if (!std::is_sorted(views.begin(), views.end(), is_before))
    std::sort(views.begin(), views.end(), is_before);
}

}  // namespace

void OverrideList::add(const OverrideEntry& entry, std::vector<OverrideView>& views) const {
  if (is_superseded(entry, table_, secrets_)) return;
  OverrideView view = shown_form(entry, secrets_);
  if (names_fingerprint(view.what))
    for (const OverrideEntry* twin : naming(OverrideCatalog::values_of(entry.what), same_value_max)) {
      const bool is_later = twin->stamp > entry.stamp ||
                            (twin->stamp == entry.stamp && in_reading_order(twin->what, entry.what));
      if (is_later && same_subject(shown_form(*twin, secrets_).what, view.what)) return;
    }
  views.push_back(std::move(view));
}

std::vector<const OverrideEntry*> OverrideList::naming(const std::vector<Fingerprint>& values,
                                                       std::size_t places_max) const {
  std::vector<const OverrideEntry*> entries;
  OverrideTable::Place place = 0;
  for (std::size_t i = 0; i < places_max && (place = table_.catalog().next_naming(values, place)) != 0; ++i)
    if (const OverrideEntry* entry = table_.in_force(place)) entries.push_back(entry);
  return entries;
}

bool OverrideList::is_wanted(const RuntimeOverride& what, const OverrideQuery& query) const {
  if (what.kind != query.kind.value_or(what.kind)) return false;
  if (query.rule.empty() || what.rule == query.rule) return true;
  const Rule* rule = secrets_.rule_named(query.rule);
  return rule != nullptr && rule->is_named(what.rule);
}

OverridePage OverrideList::page_of_caller(const OverrideQuery& query) const {
  const auto names_caller = [&](const RuntimeOverride& what) {
    return !what.principal.empty() || std::ranges::all_of(query.caller, [&](const Matcher& wanted) {
      const auto own = std::ranges::find(what.match, wanted.key, &Matcher::key);
      return own != what.match.end() && own->kind == wanted.kind &&
             Fingerprint::meant_by(own->text) == Fingerprint::meant_by(wanted.text);
    });
  };
  const std::vector<Fingerprint> values = OverrideCatalog::values_of({.match = query.caller});
  OverridePage page{.next = query.after};
  for (std::size_t i = 0;
       i < query.count_max && (page.next = table_.catalog().next_naming(values, page.next)) != 0; ++i)
    if (const OverrideEntry* entry = table_.in_force(page.next);
        entry != nullptr && is_wanted(entry->what, query) && names_caller(entry->what))
      add(*entry, page.overrides);
  sort_as_shown(page.overrides);
  return page;
}

std::optional<OverridePage> OverrideList::page(const OverrideQuery& query) const {
  if (!query.caller.empty()) return page_of_caller(query);
  const OverrideCatalog::Sorted& sorted = table_.catalog().sorted();
  const OverrideEntry* after = table_.find(query.after);
  if (after == nullptr && query.after != 0) return std::nullopt;
  const std::size_t skipped = std::min(query.offset, sorted.size());
  auto entry = after != nullptr ? sorted.upper_bound(after)
                                : std::next(sorted.begin(), static_cast<std::ptrdiff_t>(skipped));
  OverridePage page;
  std::size_t read_count = 0;
  for (; entry != sorted.end() && page.overrides.size() < query.count_max; ++read_count) {
    if (const RuntimeOverride& what = (*entry)->what; is_wanted(what, query))
      add(**entry++, page.overrides);
    else
      entry = table_.catalog().from({.kind = what.kind, .rule = what.rule + '\0'});  // the next kind or rule
  }
  if (entry != sorted.end()) page.next = table_.place((*std::prev(entry))->what);
  if (after == nullptr && !query.kind && query.rule.empty()) page.more = sorted.size() - skipped - read_count;
  sort_as_shown(page.overrides);
  return page;
}

std::vector<OverrideView> OverrideList::excerpt(std::size_t each_max) const {
  std::vector<OverrideView> views;
  for (const auto& [group, count] : table_.catalog().groups()) {
    const std::size_t first = views.size();
    std::size_t left = count;
    for (auto entry = table_.catalog().from({.kind = group.first, .rule = group.second});
         left > 0 && views.size() - first < each_max; ++entry, --left)
      add(**entry, views);
    if (left > 0) views.back().omitted = left;
  }
  sort_as_shown(views);
  return views;
}

std::vector<OverrideView> OverrideList::related_to(const RuntimeOverride& what) const {
  using Kind = RuntimeOverride::Kind;
  std::vector<OverrideView> views;
  if (what.kind == Kind::learning && what.rule.empty()) return excerpt(1);
  if (what.kind == Kind::learning || what.kind == Kind::limits || what.kind == Kind::blocking) return views;
  const Kind other = what.kind == Kind::enforcing ? Kind::ignoring : Kind::enforcing;
  for (const OverrideEntry* entry : naming(OverrideCatalog::values_of(what), same_value_max))
    if (entry->what.kind == other) add(*entry, views);
  return views;
}

std::vector<OverrideView> OverrideList::near(const Rule& rule, const Descriptor& caller) const {
  using Kind = RuntimeOverride::Kind;
  std::vector<OverrideView> views;
  for (const Entry& given : caller.entries)
    for (const OverrideEntry* entry : naming({Fingerprint::of_value(given)}, same_value_max))
      if (rule.is_named(entry->what.rule)) add(*entry, views);
  const OverrideCatalog& catalog = table_.catalog();
  for (const Kind kind : {Kind::limits, Kind::enforcing, Kind::ignoring}) {
    RuntimeOverride run{.kind = kind, .rule = rule.counted_name(), .match = {Matcher{}}};
    Matcher& first = run.match.front();
    std::size_t run_length = 0;
    for (auto entry = catalog.from(run); entry != catalog.sorted().end();) {
      const RuntimeOverride& what = (*entry)->what;
      if (what.kind != kind || what.rule != run.rule || what.match.empty()) break;
      if (std::exchange(first.key, what.match.front().key) != first.key) run_length = 0;
      add(**entry++, views);
      if (++run_length < samples_per_key) continue;
      first.key += '\0';  // no key sorts between the two
      entry = catalog.from(run);
    }
  }
  return views;
}

}  // namespace starling
