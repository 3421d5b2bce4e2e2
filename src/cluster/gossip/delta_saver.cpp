#include "gossip/delta_saver.hpp"

#include <cstdint>

namespace starling {

bool DeltaSaver::save(wire::Encoder& plain, Slice& slice, const Write& write) {
  for (; save_next_ < origins_.rows_count(); ++save_next_) {
    const OriginIndex index{static_cast<std::uint32_t>(save_next_)};
    Origin& origin = origins_[index];
    while (origin.log.newest() > origin.saved) {
      if (slice.is_over()) return false;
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
        slice.count();
        return !slice.is_over();
      });
      if (delta_.entries.empty()) continue;
      delta_.sender = self_;
      delta_.origin = origin.id;
      delta_.to = origin.saved;
      delta_.partial = true;
      write(plain.encode(delta_));
    }
  }
  save_next_ = 0;
  return true;
}

void DeltaSaver::save_anew() {
  save_next_ = 0;
  for (std::size_t row = 0; row < origins_.rows_count(); ++row)
    origins_[OriginIndex{static_cast<std::uint32_t>(row)}].saved = {};
}

}  // namespace starling
