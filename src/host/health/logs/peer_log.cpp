#include "health/logs/peer_log.hpp"

namespace starling {

void PeerLog::say(const Change& change, Instant now) {
  if (!log_->should_log(change.level)) return;
  tend(now);
  if (rows_.empty() && unlogged_of_others_ == 0) minute_ends_ = now + minute;
  const auto found = rows_.find(change.address);
  if (found == rows_.end() && rows_.size() == addresses_max) {
    ++unlogged_of_others_;
    return;
  }
  Row& row = found == rows_.end() ? rows_[change.address] : found->second;
  const std::string_view name = change.name.empty() ? "?" : change.name;
  if (row.lines == lines_per_address_max) {
    ++row.unsaid;
    row.last = change.what;
    row.name = name;
    return;
  }
  ++row.lines;
  log_->log(change.level,
            {{"peer", name}, {"address", change.address.to_string()}, {"origin", change.origin}}, "{}",
            change.what);
}

void PeerLog::tend(Instant now) {
  if (now < minute_ends_ || (rows_.empty() && unlogged_of_others_ == 0)) return;
  tell_sums();
  rows_.clear();
  unlogged_of_others_ = 0;
}

void PeerLog::tell_sums() {
  std::size_t told = 0;
  for (const auto& [address, row] : rows_) {
    if (row.unsaid == 0) continue;
    if (told++ < summed_max)
      log_->warn({{"peer", row.name}, {"address", address.to_string()}, {"count", row.unsaid}},
                 "peer changes state repeatedly: changes of the last minute were not logged one by one; the "
                 "last was: {}",
                 row.last);
    else
      unlogged_of_others_ += row.unsaid;
  }
  if (unlogged_of_others_ > 0)
    log_->warn({{"count", unlogged_of_others_}},
               "peers change state repeatedly: changes of the last minute were not logged one by one");
}

}  // namespace starling
