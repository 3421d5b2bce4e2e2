/// Knows whom to tell the decision about each request that waits in the engine (`cluster/strict`).
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <utility>

#include "engine/engine.hpp"

namespace starling {

class WaitingClients {
 public:
  /// It may ask for decisions and withdraw requests.
  using OnDecided = std::function<void(const Request&, const Decision&)>;
  using Observe = std::function<void(const LateDecision&, bool is_by_hand)>;

  void await(std::uint64_t waiting, OnDecided on_decided) {
    clients_[waiting].on_decided = std::move(on_decided);
  }
  void mark_by_hand(std::uint64_t waiting) { clients_[waiting].is_by_hand = true; }
  /// Does nothing if the client has been told.
  void withdraw(std::uint64_t waiting, Engine& engine);

  /// Call after `Engine::on_tick`. `observe` gets each decision before its client does.
  void deliver(Engine& engine, Instant now, const Observe& observe = {});
  /// For an engine that decides nothing any more. The clients get an empty request, and no limits.
  void deny_all(Engine& engine);

 private:
  struct Client {
    OnDecided on_decided;
    bool is_by_hand = false;
  };

  std::map<std::uint64_t, Client> clients_;  // at most `StrictAdmission::waiting_max`
};

}  // namespace starling
