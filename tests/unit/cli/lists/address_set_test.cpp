// Compares address sets with a model that has a bit for each address, where the families begin and end.
#include "cli/lists/address_set.hpp"

#include <doctest/doctest.h>

#include <algorithm>
#include <array>
#include <bit>
#include <bitset>

#include "base/random.hpp"

namespace starling::cli {
namespace {

constexpr std::size_t area_size = 256;
using AreaBits = std::bitset<area_size>;

/// The first addresses of areas of 256 that do not touch each other within a family. The fifth and sixth are
/// the IPv6 neighbours of IPv4, which is stored as ::ffff:0:0/96.
constexpr std::array area_starts{"0.0.0.0",
                                 "127.255.255.0",
                                 "255.255.255.0",
                                 "::",
                                 "::fffe:ffff:ff00",
                                 "::1:0:0:0",
                                 "2001:db8:0:0:ffff:ffff:ffff:ff00",
                                 "ffff:ffff:ffff:ffff:ffff:ffff:ffff:ff00"};
constexpr std::size_t v4_areas_count = 3;
using SetModel = std::array<AreaBits, area_starts.size()>;

/// `size` is a power of two.
Network network_in(std::size_t area, std::size_t first, std::size_t size) {
  Address address = Address::parse(area_starts.at(area)).value();
  address.bytes.back() = static_cast<std::uint8_t>(first);
  const int bits_count = area < v4_areas_count ? Network::v4_bits_max : Network::bits_max;
  return Network::of(address, static_cast<std::uint8_t>(bits_count - std::countr_zero(size)));
}

AreaBits bits_of(std::size_t first, std::size_t size) {
  return ~AreaBits() >> (area_size - size) << first;
}

AddressSet draw_set(Random& random, SetModel& model) {
  std::vector<AddressRange> ranges;
  for (auto count = random.below(20); count > 0; --count) {
    const std::size_t area = random.below(area_starts.size());
    const std::size_t first = random.chance(0.3) ? 0 : random.below(area_size);
    const std::size_t last = random.chance(0.3) ? area_size - 1 : first + random.below(area_size - first);
    model.at(area) |= bits_of(first, last - first + 1);
    ranges.push_back({.first = AddressRange::of(network_in(area, first, 1)).first,
                      .last = AddressRange::of(network_in(area, last, 1)).last});
  }
  return AddressSet(std::move(ranges));
}

/// The fewest networks that cover the model, in ascending order.
std::vector<std::string> networks_of(const SetModel& model) {
  std::vector<std::string> texts;
  for (std::size_t area = 0; area < model.size(); ++area)
    for (std::size_t first = 0; first < area_size;) {
      std::size_t size = area_size;
      while (size > 0 && (first % size != 0 || (bits_of(first, size) & ~model.at(area)).any())) size /= 2;
      if (size == 1) texts.push_back(network_in(area, first, 1).address().to_string());
      if (size > 1) texts.push_back(network_in(area, first, size).to_string());
      first += std::max<std::size_t>(size, 1);
    }
  return texts;
}

}  // namespace

TEST_SUITE("cli.address_set") {
  TEST_CASE("a set less another has the networks, counts and overlaps of its model") {
    for (std::uint64_t seed = 1; seed <= 300; ++seed) {
      CAPTURE(seed);
      Random random(seed);
      SetModel model;
      SetModel holes;
      AddressSet set = draw_set(random, model);
      set.remove(draw_set(random, holes));

      std::array<double, 2> counts{};
      for (std::size_t area = 0; area < model.size(); ++area) {
        model.at(area) &= ~holes.at(area);
        counts.at(area < v4_areas_count ? 0 : 1) += static_cast<double>(model.at(area).count());

        const std::size_t size = std::size_t{1} << random.below(9);
        const std::size_t first = random.below(area_size) / size * size;
        CHECK(set.overlaps(network_in(area, first, size)) == (model.at(area) & bits_of(first, size)).any());
      }
      CHECK(set.networks(10'000).value() == networks_of(model));
      CHECK(set.v4_count() == counts[0]);
      CHECK(set.v6_count() == counts[1]);
      CHECK(set.whole_families().empty());
    }
  }
}

}  // namespace starling::cli
