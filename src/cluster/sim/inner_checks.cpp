#include "sim/inner_checks.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <cstddef>
#include <utility>

namespace starling::sim {
namespace {

/// Returns what is wrong with the stream to a live peer; empty if nothing is.
std::string_view flaw_of_stream(const Stream& stream, Version published) {
  const bool is_ordered = stream.acked <= stream.sent && stream.sent <= published;
  if (!is_ordered) return "expected acked <= sent <= published";

  const auto is_outstanding = [&](const Stream::InFlight& delta) {
    return stream.acked < delta.to && delta.to <= stream.sent;
  };
  if (!std::ranges::all_of(stream.in_flight, is_outstanding))
    return "a delta in flight is acknowledged or unsent";

  const bool has_timer = stream.retransmit_at != never;
  if (!stream.in_flight.empty() && !has_timer) return "a delta in flight would never be sent again";
  if (stream.watched > std::min(stream.retransmit_at, stream.ack_at)) return "a deadline is not scheduled";
  return {};
}

}  // namespace

std::string InnerChecks::check() {
  std::string broken = check_live_peers();
  if (broken.empty()) broken = check_census();
  if (broken.empty()) broken = check_streams();
  if (broken.empty()) broken = check_origins();
  if (broken.empty()) broken = check_watermarks();
  return broken;
}

std::string InnerChecks::check_live_peers() {
  std::vector<OriginId> live;
  live.reserve(live_.size());
  for (const auto& [origin, peer] : membership_.peers())
    if (peer.live()) live.push_back(origin);

  if (membership_.nodes_count() != live.size() + 1)
    return fmt::format("it counts {} live nodes, but has {} live peers", membership_.nodes_count(),
                       live.size());

  // Other parts refresh their caches only when `live_changes` grows.
  const bool has_told =
      std::exchange(live_changes_, membership_.live_changes()) != membership_.live_changes();
  if (live != live_ && !has_told) return "its live peers have changed, but `live_changes` has not";
  live_ = std::move(live);
  return {};
}

std::string InnerChecks::check_census() const {
  const Census& census = membership_.census();
  const auto cached = census.cached();
  if (!cached) return {};

  const Census::Counts fresh = census.count();
  if (*cached == fresh) return {};
  const auto text_of = [](const Census::Counts& counts) {
    return fmt::format(
        "{} known, {} sharing, {} held, {} unstarted, {} lost, {} stopped, rank {}, listed {} {}",
        counts.known_count, counts.sharing_count, counts.held_count, counts.unstarted_count,
        counts.lost_count, counts.stopped_count, counts.rank, counts.somebody_is_listed, counts.lists_self);
  };
  return fmt::format("its cached census has {}; a recount finds {}", text_of(*cached), text_of(fresh));
}

std::string InnerChecks::check_streams() const {
  const Version published = gossip_.origins()[own_origin].watermark;
  for (const OriginId peer : live_) {
    const Stream* stream = gossip_.streams().find(peer);
    const std::string_view flaw = stream == nullptr ? "it is missing" : flaw_of_stream(*stream, published);
    if (!flaw.empty()) return fmt::format("its stream to the live peer {:016x}: {}", peer.value, flaw);
  }
  return {};
}

std::string InnerChecks::check_origins() const {
  const OriginTable& origins = gossip_.origins();
  if (origins[own_origin].log.newest() > origins[own_origin].watermark)
    return "its own log has a version that it has not published";

  std::size_t held_count = 0;
  for (std::uint32_t row = 1; row < origins.rows_count(); ++row)
    if (!origins[OriginIndex{row}].log.empty()) ++held_count;
  if (held_count != origins.held_count())
    return fmt::format("it counts {} other origins with counts, but has {}", origins.held_count(),
                       held_count);
  return {};
}

std::string InnerChecks::check_watermarks() {
  const OriginTable& origins = gossip_.origins();
  origins_.resize(origins.rows_count());
  for (std::uint32_t row = 0; row < origins.rows_count(); ++row) {
    const Origin& origin = origins[OriginIndex{row}];
    const SeenOrigin before = std::exchange(origins_[row], {.id = origin.id,
                                                            .watermark = origin.watermark,
                                                            .had_refused = !origin.refused.empty(),
                                                            .was_doubted = origin.overclaims > 0});
    const bool has_fallen = origin.id == before.id && origin.watermark < before.watermark;
    if (has_fallen && !may_have_fallen(before, origin))
      return fmt::format("its watermark of origin {:016x} has fallen from {} to {}", origin.id.value,
                         before.watermark.value, origin.watermark.value);
  }

  refetches_ = gossip_.counts().refetches;
  counted_as_ = gossip_.counts_as();
  return {};
}

/// A watermark says what need not be sent again, so it falls only where a node wants counts a second time.
bool InnerChecks::may_have_fallen(const SeenOrigin& before, const Origin& now) const {
  const bool fetches_refused_counts = before.had_refused && gossip_.counts().refetches > refetches_;
  const bool drops_false_claim = before.was_doubted && now.watermark == Version{};
  const bool ends_clash = counted_as_ == now.id && gossip_.counts_as() != now.id;
  return fetches_refused_counts || drops_false_claim || ends_clash;
}

}  // namespace starling::sim
