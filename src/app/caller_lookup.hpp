/// Finds the caller that an operator means in a command such as `counters show`, `check` or `ban lift`.
///
/// A gateway sends the address of a client, and may mark it as one. An operator types an address without that
/// mark, or the name of a network as `top` prints it. So this class tries the readings of each value, and
/// asks the node which of them fits its counts and rules. That counts no hit.
#pragma once

#include <cstddef>
#include <deque>
#include <expected>
#include <span>
#include <string>
#include <string_view>

#include "check/caller_spelling.hpp"
#include "check/given_addresses.hpp"
#include "node/engine_driver.hpp"

namespace starling {

class CallerLookup {
 public:
  /// `node` and `spelling` must outlive this object.
  CallerLookup(EngineDriver& node, check::CallerSpelling& spelling, ClientPrefixes prefixes)
      : node_(node), spelling_(spelling), networks_(prefixes) {}

  /// See `CheckService::resolve`. The entries are valid until the next call of this or of the spelling.
  std::expected<std::span<const Entry>, std::string> resolve(std::string_view domain,
                                                             std::span<const Entry> given,
                                                             std::string_view only_rule);

 private:
  /// How many counters and bans this caller has.
  std::size_t traces_of(std::string_view domain, std::span<const Entry> caller, std::string_view only_rule);
  /// `match`, overrides and blocks need an address. So a network's name gets one of its addresses as the
  /// value if more limits with `by_network` apply then, or if a wider network covers both of its ends.
  void give_addresses_to_networks(std::string_view domain, std::span<Entry> caller,
                                  std::string_view only_rule);
  std::size_t network_limits_of(std::string_view domain, std::span<const Entry> caller,
                                std::string_view only_rule, std::string_view network);

  EngineDriver& node_;
  check::CallerSpelling& spelling_;
  check::GivenAddresses networks_;     // the texts of the last result
  std::deque<std::string> addresses_;  // likewise
};

}  // namespace starling
