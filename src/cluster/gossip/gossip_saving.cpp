// The part of Gossip that writes counts for a later run, and reads them. They are the same deltas that nodes
// send, so there is one format, and merging them cannot count anything twice.
#include "gossip/gossip.hpp"

namespace starling {

bool Gossip::save(wire::Encoder& plain, std::size_t entries_max, const Write& write) {
  std::size_t left = entries_max;
  for (; save_next_ < origins_.rows_count(); ++save_next_) {
    const OriginIndex index{static_cast<std::uint32_t>(save_next_)};
    Origin& origin = origins_[index];
    while (origin.log.newest() > origin.saved) {
      if (left == 0) return false;
      delta_.entries.clear();
      delta_.from = origin.saved;
      wire::DeltaSize size(origin.saved);
      origin.log.ascend(origin.saved, [&](Version version, CounterRow counter) {
        wire::DeltaEntry next{.version = version};
        store_.read(counter, index, next);
        if (store_.is_saved(next)) {
          if (!size.add(next)) return false;
          delta_.entries.push_back(next);
        }
        origin.saved = version;
        return --left > 0;
      });
      if (delta_.entries.empty()) continue;
      delta_.sender = options_.self;
      delta_.origin = origin.id;
      delta_.to = origin.saved;
      delta_.recipient = {};
      delta_.ack = {};
      delta_.partial = true;
      delta_.patient = false;
      write(plain.encode(delta_));
      delta_.partial = false;
    }
  }
  save_next_ = 0;
  return true;
}

void Gossip::save_anew() {
  save_next_ = 0;
  for (std::size_t row = 0; row < origins_.rows_count(); ++row)
    origins_[OriginIndex{static_cast<std::uint32_t>(row)}].saved = {};
}

Result<void> Gossip::restore(const wire::Delta& delta, Instant now) {
  if (delta.to > version_max) return fail(ErrorCode::bad_field);
  if (delta.origin == options_.self) return fail(ErrorCode::from_self);
  const auto index = origins_.intern(delta.origin);
  if (!index) return tl::unexpected(index.error());
  look_for_clash(*index, delta, now);
  const Result<void> outcome = join(*index, delta.entries, now);
  origins_.note_held(*index);
  return outcome;
}

}  // namespace starling
