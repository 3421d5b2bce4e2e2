/// What `admission: confirmed` has done, for status and metrics.
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <string_view>

#include "base/time.hpp"

namespace starling {

/// Why a request has passed a confirmed limit without a proof.
enum class Unconfirmed : std::uint8_t {
  timeout,       ///< it has waited in vain
  backoff,       ///< another request has just waited in vain
  missing_node,  ///< a member is silent or missing, or its counts are
  far_peer,      ///< a peer is in another region
  joining,       ///< this node lacks the counts of its peers
  crowded,       ///< too many requests were waiting
  cannot_wait,   ///< the program has asked with `decide`
  table_full,    ///< its hits cannot be counted
  credit,        ///< a bucket admits it while empty: by `delay`, or in its last quarter
  fast_refill,   ///< the limit has only the room that it regains at once
};
inline constexpr std::array<std::string_view, 10> unconfirmed_names{
    "timeout", "backoff",     "missing_node", "far_peer", "joining",
    "crowded", "cannot_wait", "table_full",   "credit",   "fast_refill"};

struct ConfirmationCounts {
  // Requests since the start.
  std::array<std::uint64_t, unconfirmed_names.size()> unconfirmed{};  ///< that have passed, by the reason
  std::uint64_t waited = 0;  ///< without those that have a strict limit too
  Duration waited_for{};     ///< all together
  // Now.
  std::optional<Unconfirmed> obstacle;  ///< why no request is confirmed

  std::uint64_t operator[](Unconfirmed reason) const { return unconfirmed[static_cast<std::size_t>(reason)]; }
};

}  // namespace starling
