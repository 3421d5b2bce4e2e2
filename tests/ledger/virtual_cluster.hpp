/// Three real engines with state directories, on a virtual clock and a network that can be cut.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <vector>

#include "engine/engine.hpp"

namespace starling::ledger {

class VirtualCluster {
 public:
  static constexpr std::size_t nodes_count = 3;
  /// The last node has a smaller table, which one rule can fill. With five rules, each has a reserve of 100.
  static constexpr std::uint32_t small_table_counters = 2400;

  struct Options {
    std::uint64_t seed = 0;
    WallTime begin;
    Duration delay{};  ///< of every datagram
    bool shares_directory = false;
  };

  struct Node final : Effects {
    void send(Port via, const Endpoint& to, std::span<const std::byte> bytes) override;
    void notify(const Notice&) override {}

    VirtualCluster* cluster = nullptr;
    std::size_t index = 0;
    std::unique_ptr<Engine> engine;  ///< null: it is down
  };

  explicit VirtualCluster(const Options& options);
  VirtualCluster(const VirtualCluster&) = delete;
  VirtualCluster& operator=(const VirtualCluster&) = delete;

  Node& node(std::size_t index) { return nodes_.at(index); }
  Instant now() const { return now_; }
  WallTime wall() const;

  void set_rules(const RuleSet& rules);
  void start(std::size_t index);
  void stop(std::size_t index);
  void kill(std::size_t index) { node(index).engine.reset(); }
  /// Adds the files of this node's directory to all other directories.
  void copy_directory(std::size_t index);
  /// Datagrams from and to this node are lost; nullopt: none are.
  void cut_off(std::optional<std::size_t> index) { cut_off_ = index; }

  void pass(Duration length);
  /// Goes to the next moment at which something is due, and does that.
  void step();
  /// Passes time until all nodes that are up are ready.
  void wait_ready();
  /// As if all machines were suspended: a month of heartbeats would take too long.
  void skip(Duration length) {
    for (Node& each : nodes_)
      if (each.engine) save(each);  // as it would soon
    now_ += length;
  }

 private:
  using Bytes = std::vector<std::byte>;
  struct Datagram {
    Instant arrives;
    std::size_t from = 0;
    std::size_t to = 0;
    Port via{};
    Bytes bytes;
  };
  struct File {
    std::vector<Bytes> records;
    Bytes will;  ///< the first reader cuts it off
  };
  using Directory = std::map<OriginId, File>;

  Directory& directory(std::size_t index) { return directories_.at(options_.shares_directory ? 0 : index); }
  File& save(Node& node);
  void deliver();

  Options options_;
  Random random_;
  RuleSet rules_;
  Instant now_;
  Instant next_save_;
  std::array<Node, nodes_count> nodes_;
  std::array<Directory, nodes_count> directories_;
  std::deque<Datagram> wire_;
  std::optional<std::size_t> cut_off_;
};

}  // namespace starling::ledger
