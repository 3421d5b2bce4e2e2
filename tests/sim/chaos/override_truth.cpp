#include "chaos/override_truth.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <vector>

namespace starling::sim {
namespace {

std::string told(const OverrideEntry& entry) {
  return fmt::format("{} of rule {} principal {}{} stamped {} {} {:016x}{}", name(entry.what.kind),
                     entry.what.rule, entry.what.principal,
                     entry.what.match.empty() ? "" : entry.what.match[0].to_string(), entry.stamp.wall_ms,
                     entry.stamp.logical, entry.stamp.origin.value, entry.deleted ? ", deleted" : "");
}

std::vector<const OverrideTable*> running_tables(Simulation& simulation) {
  std::vector<const OverrideTable*> tables;
  for (NodeIndex node = 0; node < simulation.nodes_count(); ++node)
    if (simulation.is_up(node)) tables.push_back(&simulation.engine(node).admin().override_table());
  return tables;
}

bool was_said(const Simulation::SaidOverrides& all, OverrideTable::Place place, const OverrideEntry& entry) {
  const auto said = all.find(place);
  return said != all.end() && std::ranges::any_of(said->second, [&](OverrideEntry each) {
           each.stamp = entry.stamp;
           return each == entry;
         });
}

}  // namespace

KnownOverrides overrides_known(Simulation& simulation) {
  KnownOverrides known;
  for (const OverrideTable* table : running_tables(simulation))
    table->visit_after(0, [&](OverrideTable::Place place, const OverrideEntry& entry) {
      const auto [found, fresh] = known.try_emplace(place, entry);
      if (!fresh && found->second.stamp < entry.stamp) found->second = entry;
      return true;
    });
  return known;
}

std::string overrides_disagreement(Simulation& simulation, const KnownOverrides& known) {
  const std::vector<const OverrideTable*> tables = running_tables(simulation);
  if (tables.empty()) return {};
  for (const OverrideTable* table : tables)
    if (table->digest() != tables[0]->digest())
      return fmt::format("runtime overrides: tables of {} and {} entries differ", tables[0]->size(),
                         table->size());

  // While forged packets are valid, nodes must believe them, so a table may contain anything.
  std::string broken;
  if (simulation.ledger().demands_truth)
    tables[0]->visit_after(0, [&](OverrideTable::Place place, const OverrideEntry& entry) {
      if (!was_said(simulation.said_overrides(), place, entry))
        broken = "runtime overrides: an entry that was never set: " + told(entry);
      return broken.empty();
    });

  const WallTime now = Simulation::wall_start + std::chrono::duration_cast<WallClock::duration>(
                                                    simulation.now() - Simulation::start_of_time);
  for (const auto& [place, entry] : known) {
    if (!broken.empty()) break;
    if (entry.gone_ms().value_or(~std::uint64_t{0}) <= ms_since_epoch(simulation.wall_highest())) continue;
    const OverrideEntry* held = tables[0]->find(place);
    if (held == nullptr) broken = "runtime overrides: lost: " + told(entry);
    if (held != nullptr && held->stamp < entry.stamp && !HybridClock::is_too_far_ahead(entry.stamp, now))
      broken = fmt::format("runtime overrides: {} was replaced by the older {}", told(entry), told(*held));
  }
  return broken;
}

}  // namespace starling::sim
