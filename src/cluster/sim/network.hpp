/// The simulated network: loses, delays, duplicates and damages datagrams, at random from a seed.
///
/// It draws for each datagram whether it is lost, delivered once or delivered twice, whether it is damaged,
/// and when it arrives. Links can be cut in one direction or in both; a partition is a set of cut links. A
/// clogged link delivers nothing for a while and then everything at once. Cuts and clogs of several faults
/// add up: a link works again when all of these faults have ended.
#pragma once

#include <array>
#include <cstdint>
#include <map>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "base/random.hpp"
#include "base/time.hpp"

namespace starling::sim {

using NodeIndex = std::size_t;
using Link = std::pair<NodeIndex, NodeIndex>;  ///< from, to

enum class Family : std::uint8_t { ipv4, ipv6 };

struct LinkOptions {
  Duration delay = std::chrono::microseconds(500);  ///< one way
  Duration jitter{};       ///< additional delay from 0 to this, uniform; a large value reorders datagrams
  double loss = 0;         ///< share of datagrams that are lost
  double duplication = 0;  ///< share that arrives twice
  double reordering = 0;   ///< share that is held up by `reordering_delay`
  Duration reordering_delay = std::chrono::milliseconds(20);
  double replay = 0;  ///< share of datagrams that trigger a replay of a random earlier one, of any link
  double damage = 0;  ///< share that arrives with flipped bits, truncated or extended

  std::string to_string() const;
};

/// Nodes in the order of their indexes, in regions of equal size. `LinkOptions::delay` is that between
/// regions.
struct Regions {
  std::size_t nodes_each = 0;  ///< 0: no regions
  Duration delay_within = std::chrono::microseconds(500);

  bool are_together(NodeIndex a, NodeIndex b) const {
    return nodes_each != 0 && a / nodes_each == b / nodes_each;
  }
};

class Network {
 public:
  Network(LinkOptions options, Random& random) : options_(options), random_(random) {}

  struct Fate {
    std::array<Duration, 2> delays{};  ///< of the copies that arrive
    std::size_t copies = 0;
    bool damaged = false;
  };
  /// Draws what happens to a datagram that is sent now.
  Fate fate(NodeIndex from, NodeIndex to, Instant now);

  void set_options(LinkOptions options) { options_ = options; }
  const LinkOptions& options() const { return options_; }

  void set_regions(Regions regions) { regions_ = regions; }
  const Regions& regions() const { return regions_; }
  /// Counts a datagram, with the headers of IPv4 and UDP, if it leaves its region.
  void on_sent(Link link, std::size_t bytes) {
    if (regions_.nodes_each != 0 && !regions_.are_together(link.first, link.second))
      bytes_between_regions_ += bytes + 28;
  }
  std::uint64_t bytes_between_regions() const { return bytes_between_regions_; }

  void cut(NodeIndex from, NodeIndex to) { ++links_[{from, to}].cuts; }
  void mend(NodeIndex from, NodeIndex to);
  /// Cuts both directions between every two nodes that are not in the same group.
  void partition(std::span<const std::vector<NodeIndex>> groups);
  /// Datagrams that are sent on this link before `until` arrive at `until`, in order.
  void clog(NodeIndex from, NodeIndex to, Instant until);
  /// Ends all cuts and clogs. Datagrams held by clogged links still arrive at their planned time.
  void heal() { links_.clear(); }
  bool is_cut(NodeIndex from, NodeIndex to) const;

 private:
  struct State {
    std::uint32_t cuts = 0;
    Instant clogged_until{};
  };
  Duration draw_delay(NodeIndex from, NodeIndex to);

  LinkOptions options_;
  Regions regions_;
  std::uint64_t bytes_between_regions_ = 0;
  Random& random_;
  std::map<Link, State> links_;  // only links that are or were cut or clogged
};

}  // namespace starling::sim
