/// What an engine saves when it stops in order, and new engines that start from it.
#pragma once

#include <doctest/doctest.h>

#include "net.hpp"

namespace starling {

struct Backup {
  std::vector<std::vector<std::byte>> records;
  std::vector<std::byte> will;

  static Backup of_stopped(Net& net, Net::Side& side) {
    side.engine->begin_leave(net.now, side);
    side.engine->finish_leave(net.now + std::chrono::seconds(1));
    while (side.engine->state() != EngineState::left) net.pass(std::chrono::milliseconds(1));
    Backup backup;
    REQUIRE(side.engine->saver().save(Slice::of_rows(100'000), [&](std::span<const std::byte> record) {
      backup.records.emplace_back(record.begin(), record.end());
    }));
    backup.will = side.engine->saver().will(net.now, net.wall());
    side.engine.reset();
    return backup;
  }

  Net::Side& start(Net& net) const {
    Net::Side& side = net.add();
    for (const auto& record : records)
      CHECK(side.engine->saver().restore(record, net.now, net.wall()).has_value());
    side.engine->saver().inherit(will);
    return side;
  }
};

}  // namespace starling
