/// The *pool* is the rule with `at_once` and `queue` that simulated gateways ask (`gateways.hpp`). This file
/// draws it, and has the record of what the gateways did. The checks take that record as the truth.
#pragma once

#include <cstdint>
#include <deque>
#include <string>
#include <vector>

#include "base/random.hpp"
#include "rules/rules.hpp"
#include "sim/simulation.hpp"

namespace starling::sim {

struct Pool {
  static constexpr Entry caller{.key = "pool", .value = "gpu"};
  static constexpr Entry with_head_start{.key = "class", .value = "user"};
  static constexpr std::string_view account_key = "account";

  explicit Pool(Random& random);

  Hits slots_count() const { return slots.at_once.value_or(0); }
  Duration lease() const { return std::chrono::seconds(slots.lease_s); }
  Duration queue() const { return std::chrono::seconds(slots.queue_s); }
  /// The window in which nodes count the slots at this time.
  Window window_at(WallTime wall) const;
  std::string to_string() const;

  Rule slots;
  Rule bills;  ///< counts the costs of each account, and denies nothing
  Duration head_start{};
};

/// A few calls share an account, and each has one octal digit of its bill. So a bill tells how often each
/// cost has counted, and the calls need few counters.
struct BillDigit {
  static constexpr std::size_t per_account = 11;

  explicit BillDigit(std::size_t call_number)
      : account(std::to_string(call_number / per_account)), shift(6 + 3 * (call_number % per_account)) {}

  /// Each check has charged 1 already. The two lowest digits add those up.
  Hits cost() const { return 1 + (Hits{1} << shift); }
  Hits times_in(Hits bill) const { return bill >> shift & 7U; }

  std::string account;
  std::size_t shift;
};

/// A message of a gateway that a node has taken.
struct Contact {
  NodeIndex node = 0;
  OriginId origin;
  Instant at;
  WallClock::duration skew{};  ///< of the node's clock
};

/// A request, and the call that it may become.
struct PoolCall {
  enum class State : std::uint8_t {
    waiting,
    running,  ///< also for ever, if its gateway is lost
    over,     ///< ended, denied or given up
  };

  std::size_t number = 0;
  std::size_t gateway = 0;
  Duration head_start{};
  Duration wait_max{};  ///< the shorter of `queue` and the gateway's wait
  State state = State::waiting;
  std::uint64_t ticket = new_ticket;
  std::string lease;

  std::vector<Contact> checks;    ///< when they were sent
  std::vector<Contact> tickets;   ///< the answers that let it wait
  std::vector<Contact> renewals;  ///< the first is the answer that let it begin
  std::vector<Contact> reports;
  std::vector<Contact> bookings;  ///< the reports that a node took for the first one
};

/// In the order of their numbers. The elements never move.
using PoolCalls = std::deque<PoolCall>;

/// For the text of a failure.
std::string text_of(Duration time);

}  // namespace starling::sim
