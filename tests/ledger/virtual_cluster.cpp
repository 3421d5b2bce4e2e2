#include "virtual_cluster.hpp"

#include <algorithm>
#include <utility>

namespace starling::ledger {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

constexpr Instant first_instant{seconds(100)};
constexpr Duration save_interval = seconds(5);
constexpr std::size_t entries_per_save = 1000;

Endpoint endpoint_of(std::size_t index, Port port) {
  return {Address::v4(10, 0, 0, static_cast<std::uint8_t>(index + 1)),
          static_cast<std::uint16_t>(port == Port::sync ? 4290 : 4291)};
}

}  // namespace

void VirtualCluster::Node::send(Port via, const Endpoint& to, std::span<const std::byte> bytes) {
  const std::size_t receiver = to.address.bytes[15] - 1U;
  if (cluster->cut_off_ == index || cluster->cut_off_ == receiver) return;
  cluster->wire_.push_back(
      {cluster->now_ + cluster->options_.delay, index, receiver, via, {bytes.begin(), bytes.end()}});
}

VirtualCluster::VirtualCluster(const Options& options)
    : options_(options), random_(options.seed), now_(first_instant), next_save_(now_ + save_interval) {
  for (std::size_t index = 0; index < nodes_count; ++index) {
    nodes_[index].cluster = this;
    nodes_[index].index = index;
  }
}

WallTime VirtualCluster::wall() const {
  return options_.begin + std::chrono::duration_cast<milliseconds>(now_ - first_instant);
}

void VirtualCluster::set_rules(const RuleSet& rules) {
  rules_ = rules;
  for (Node& each : nodes_)
    if (each.engine) each.engine->replace_rules(rules);
}

void VirtualCluster::start(std::size_t index) {
  EngineOptions options;
  options.origin = OriginId{1 + random_.below(std::uint64_t{1} << 62)};
  options.seed = options.origin.value;
  options.has_neighborhood = true;
  options.sync_interval = milliseconds(100);
  options.late_per_beat_min =
      std::size_t{small_table_counters} * 2;  // the judge waits four flushes, also after a flood
  options.counters_max = small_table_counters * (index + 1 == nodes_count ? 1 : 16);
  options.components_max = 8 * options.counters_max;
  Node& started = node(index);
  started.engine = std::make_unique<Engine>(options, rules_, now_);
  for (auto& [origin, file] : directory(index)) {
    for (const Bytes& record : file.records) (void)started.engine->saver().restore(record, now_, wall());
    if (started.engine->saver().has_rights(file.will))
      started.engine->saver().inherit(std::exchange(file.will, {}));
  }
  started.engine->begin_join(now_);
  std::array<Endpoint, nodes_count> all;
  for (std::size_t each = 0; each < nodes_count; ++each) all[each] = endpoint_of(each, Port::heartbeat);
  started.engine->on_resolved(all, now_, started);
}

void VirtualCluster::stop(std::size_t index) {
  Node& leaving = node(index);
  leaving.engine->begin_leave(now_, leaving);
  leaving.engine->finish_leave(now_ + seconds(2));
  while (leaving.engine->state() != EngineState::left) pass(milliseconds(20));
  File& file = save(leaving);
  file.will = leaving.engine->saver().will(now_, wall());
  kill(index);
}

void VirtualCluster::copy_directory(std::size_t index) {
  const Directory copied = directory(index);
  for (Directory& each : directories_) each.insert(copied.begin(), copied.end());
}

void VirtualCluster::pass(Duration length) {
  const Instant end = now_ + length;
  while (now_ < end) {
    deliver();
    const bool saves = next_save_ <= now_;
    if (saves) next_save_ = now_ + save_interval;
    Instant next = std::min(end, next_save_);
    for (Node& each : nodes_) {
      if (!each.engine) continue;
      if (saves) save(each);
      Instant deadline = each.engine->next_deadline();
      if (deadline <= now_) {
        each.engine->on_tick(now_, wall(), each);
        deadline = each.engine->next_deadline();
      }
      next = std::min(next, deadline);
    }
    if (!wire_.empty()) next = std::min(next, wire_.front().arrives);
    now_ = std::max(next, now_ + Duration(1));
  }
}

void VirtualCluster::step() {
  Instant next = wire_.empty() ? never : wire_.front().arrives;
  for (const Node& each : nodes_)
    if (each.engine) next = std::min(next, each.engine->next_deadline());
  pass(std::max(next, now_) - now_ + Duration(1));
}

void VirtualCluster::wait_ready() {
  for (const Node& each : nodes_)
    while (each.engine && each.engine->state() != EngineState::ready) pass(milliseconds(20));
}

VirtualCluster::File& VirtualCluster::save(Node& node) {
  File& file = directory(node.index)[node.engine->origin()];
  const auto write = [&](std::span<const std::byte> record) {
    file.records.emplace_back(record.begin(), record.end());
  };
  while (!node.engine->saver().save(Slice::of_rows(entries_per_save), write)) {
  }
  return file;
}

void VirtualCluster::deliver() {
  while (!wire_.empty() && wire_.front().arrives <= now_) {
    const Datagram datagram = std::move(wire_.front());
    wire_.pop_front();
    Node& to = node(datagram.to);
    if (!to.engine) continue;
    (void)to.engine->on_datagram(endpoint_of(datagram.from, datagram.via), datagram.via, datagram.bytes, now_,
                                 wall(), to);
  }
}

}  // namespace starling::ledger
