#include "gossip/delta_cache.hpp"

namespace starling {

DeltaCache::Told* DeltaCache::find(bool newest, Version from_min, Version sent, Version to) {
  for (std::size_t looked = 0; looked < count_; ++looked) {
    if (next_ >= count_) next_ = 0;
    Told& told = told_[next_++];
    if (told.newest == newest && told.from_min == from_min && told.sent == sent && told.to == to)
      return &told;
  }
  return nullptr;
}

DeltaCache::Told& DeltaCache::add(bool newest, Version from_min, Version sent, Version to) {
  if (count_ == remembered_max) count_ = 0;
  if (count_ == told_.size()) told_.emplace_back();
  next_ = count_ + 1;
  Told& told = told_[count_++];
  told.newest = newest;
  told.from_min = from_min;
  told.sent = sent;
  told.to = to;
  told.fits = true;
  told.is_prepared = false;
  told.delta.origin = told.delta.sender = self_;
  return told;
}

DeltaCache::Told& DeltaCache::newest(const PublishLog& log, const DeltaPager::Range& range) {
  if (Told* known = find(true, range.from_min, range.sent, range.to)) return *known;
  Told& told = add(true, range.from_min, range.sent, range.to);
  told.fits = pager_.fill_newest(log, own_origin, range, told.delta);
  return told;
}

DeltaCache::Told& DeltaCache::page(const PublishLog& log, Version from, Version to_max) {
  if (Told* known = find(false, from, from, to_max)) return *known;
  Told& told = add(false, from, from, to_max);
  pager_.fill_page(log, own_origin, from, to_max, told.delta);
  return told;
}

std::span<const std::byte> DeltaCache::encode(Told& told, wire::Encoder& encoder, OriginId recipient,
                                              Version ack, bool patient) const {
  if (ack == Version{}) {  // an ack of 0 is left out of the packet, so the prepared layout does not fit
    told.delta.recipient = recipient;
    told.delta.ack = ack;
    told.delta.patient = patient;
    return encoder.encode(told.delta);
  }
  if (!told.is_prepared || told.prepared_patient != patient) {
    told.delta.recipient = recipient;
    told.delta.ack = ack;
    told.delta.patient = patient;
    encoder.prepare(told.delta, told.prepared);
    told.is_prepared = true;
    told.prepared_patient = patient;
  }
  return encoder.encode(told.prepared, recipient, ack);
}

}  // namespace starling
