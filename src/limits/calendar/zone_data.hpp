/// The time zones that are built into the program. `embed_zones.py` generates the definitions at build time.
#pragma once

#include <cstdint>
#include <span>
#include <string_view>

namespace starling {

/// Where the data of a zone is in `zone_bytes`: TZif, as in RFC 9636.
struct ZonePlace {
  std::string_view name;
  std::uint32_t begin;
  std::uint32_t size;
};

/// Sorted by name.
extern const std::span<const ZonePlace> zone_places;
extern const std::string_view zone_bytes;

}  // namespace starling
