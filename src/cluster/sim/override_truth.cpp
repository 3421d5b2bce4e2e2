#include "sim/override_truth.hpp"

#include <fmt/format.h>

#include <algorithm>

namespace starling::sim {
namespace {

std::string told(const OverrideEntry& entry) {
  return fmt::format("{} of rule {} principal {}{} stamped {} {} {:016x}{}", name(entry.what.kind),
                     entry.what.rule, entry.what.principal,
                     entry.what.match.empty() ? "" : entry.what.match[0].to_string(), entry.stamp.wall_ms,
                     entry.stamp.logical, entry.stamp.origin.value, entry.deleted ? ", deleted" : "");
}

}  // namespace

OverrideTruth::Known OverrideTruth::known(std::span<const OverrideTable* const> tables) {
  Known known;
  for (const OverrideTable* table : tables)
    table->visit_after(0, [&](OverrideTable::Place place, const OverrideEntry& entry) {
      const auto [found, fresh] = known.try_emplace(place, entry);
      if (!fresh && found->second.stamp < entry.stamp) found->second = entry;
      return true;
    });
  return known;
}

bool OverrideTruth::was_said(OverrideTable::Place place, const OverrideEntry& entry) const {
  const auto said = said_.find(place);
  return said != said_.end() &&
         std::any_of(said->second.begin(), said->second.end(), [&](const OverrideEntry& each) {
           OverrideEntry stamped = each;
           stamped.stamp = entry.stamp;
           return stamped == entry;
         });
}

std::string OverrideTruth::disagreement(std::span<const OverrideTable* const> tables, const Known& known,
                                        WallTime now, WallTime highest) const {
  if (tables.empty()) return {};
  for (const OverrideTable* table : tables)
    if (table->digest() != tables[0]->digest())
      return fmt::format("runtime overrides: tables of {} and {} entries differ", tables[0]->size(),
                         table->size());
  std::string broken;
  if (demands_truth)
    tables[0]->visit_after(0, [&](OverrideTable::Place place, const OverrideEntry& entry) {
      if (!was_said(place, entry)) broken = "runtime overrides: an entry that was never set: " + told(entry);
      return broken.empty();
    });
  for (const auto& [place, entry] : known) {
    if (!broken.empty()) break;
    if (entry.gone_ms().value_or(~std::uint64_t{0}) <= ms_since_epoch(highest)) continue;
    const OverrideEntry* held = tables[0]->find(place);
    if (held == nullptr) broken = "runtime overrides: lost: " + told(entry);
    if (held != nullptr && held->stamp < entry.stamp && !HybridClock::is_too_far_ahead(entry.stamp, now))
      broken = fmt::format("runtime overrides: {} was replaced by the older {}", told(entry), told(*held));
  }
  return broken;
}

}  // namespace starling::sim
