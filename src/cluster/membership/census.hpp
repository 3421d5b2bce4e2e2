/// Counts the live nodes, and the nodes that should be there.
///
/// DNS lists addresses, not nodes. Our own addresses are among them, a dual-stack node has two, and a node
/// that has left stays listed for a while. Addresses whose last heartbeat came from the same origin belong to
/// the same node. An address from which no heartbeat ever came counts as one node, because nothing better is
/// known.
#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <optional>

#include "base/ids.hpp"
#include "base/time.hpp"
#include "membership/address_book.hpp"
#include "membership/peer.hpp"

namespace starling {

/// How long a heartbeat with other keys is remembered: three times the longest pause between heartbeats to a
/// silent address.
inline constexpr Duration other_keys_last = std::chrono::seconds(15);

class Census {
 public:
  /// Both must outlive this.
  Census(OriginId self, const PeerMap& peers, const AddressBook& addresses)
      : self_(self), peers_(peers), addresses_(addresses) {}

  /// The functions of `Membership` with these names explain them.
  struct Counts {
    std::uint32_t known_count = 1;
    std::uint32_t sharing_count = 1;
    std::uint32_t held_count = 0;
    std::uint32_t unstarted_count = 0;
    std::uint32_t lost_count = 0;
    std::uint32_t stopped_count = 0;
    std::uint32_t rank = 0;
    bool somebody_is_listed = false;
    bool lists_self = false;

    friend bool operator==(const Counts&, const Counts&) = default;
  };
  /// Read for every decision, but computed only if something in it has changed since the last read. While a
  /// large cluster forms, every heartbeat changes something, and there are hardly any reads.
  const Counts& counts() const { return is_stale_ ? recount() : counts_; }
  /// The counts as they are now, and what `counts` would return without counting. Neither changes the cache.
  Counts count() const;
  std::optional<Counts> cached() const { return is_stale_ ? std::nullopt : std::optional(counts_); }
  bool is_vacant(const Candidate& candidate) const;
  bool belongs_to_live_peer(const Candidate& candidate) const;

  /// Call after a change of a peer or an address that can change the counts.
  void invalidate() { is_stale_ = true; }
  void invalidate_if(bool has_changed) { is_stale_ = is_stale_ || has_changed; }
  /// These change an address, and invalidate the counts if the value is new.
  void set_origin(Candidate& candidate, OriginId origin);
  void set_self(Candidate& candidate, bool is_self);

  /// Call when DNS has listed addresses, which may come from its cache.
  void on_dns_answer(Instant now);
  /// DNS may list the sender only later.
  void on_other_keys(const Endpoint& from, wire::Records records, Instant now);
  void on_tick(Instant now);

 private:
  const Counts& recount() const;

  OriginId self_;
  const PeerMap& peers_;
  const AddressBook& addresses_;
  mutable Counts counts_;
  mutable bool is_stale_ = false;
  std::map<Endpoint, Instant> other_keys_until_;
  Instant last_tick_{};
  Instant cached_until_{};  // DNS may give an answer from before this node's start
};

}  // namespace starling
