/// Test support: HAProxy's frames, and a node that notes what it is asked.
#pragma once

#include <doctest/doctest.h>
#include <fmt/format.h>

#include <map>
#include <stdexcept>
#include <string>
#include <utility>
#include <vector>

#include "spoe/session.hpp"

namespace starling::spoe::testing {

/// Names, and values as typed data.
using Items = std::vector<std::pair<std::string, std::string>>;

template <class Content>
std::string typed(Content content) {
  TextBuffer out;
  append_value(out, content);
  return std::string(out.view());
}

inline std::string list_of(const Items& items) {
  TextBuffer out;
  for (const auto& [name, value] : items) {
    append_name(out, name);
    out += value;
  }
  return std::string(out.view());
}

inline std::string frame_of(const FrameHead& head, std::string_view payload) {
  TextBuffer out;
  append_frame(out, head, payload);
  return std::string(out.view());
}

inline std::string hello(const Items& changes = {}) {
  return frame_of({.type = FrameType::haproxy_hello},
                  list_of({{"supported-versions", typed("3.0, 2.0")}, {"max-frame-size", typed(16380U)}}) +
                      list_of(changes));
}

inline std::string message(const Items& arguments) {
  return std::string("\1m") + static_cast<char>(arguments.size()) + list_of(arguments);
}

inline std::string notify(std::string_view messages = message({{"principal", typed("alice")}})) {
  return frame_of({.type = FrameType::notify, .stream_id = 70'000, .frame_id = 2}, messages);
}

struct Received {
  FrameHead head;
  std::map<std::string, std::string> items;  ///< or variables
};

inline std::vector<Received> frames_in(std::string_view bytes) {
  std::vector<Received> all;
  for (std::size_t size = 0; bytes.size() >= length_bytes + (size = FrameReader(bytes).fixed32());
       bytes.remove_prefix(length_bytes + size)) {
    FrameReader frame(bytes.substr(length_bytes, size));
    Received& one = all.emplace_back(Received{.head = frame.head()});
    while (!frame.at_end()) {
      for (int i = 0; one.head.type == FrameType::ack && i < 3; ++i) frame.byte();
      const std::string name(frame.name());
      const Value value = frame.value();
      one.items[name] =
          value.type == ValueType::string ? std::string(value.bytes) : std::to_string(value.number);
    }
  }
  return all;
}

struct NotingService final : CheckService {
  std::string asked;
  LimitStatus limit{.rule = "each", .limit = 5, .window_s = 60, .remaining = 4, .reset_ms = 7000};
  std::string_view lease;
  std::string ended;  ///< leases
  bool is_ready = true;
  std::uint64_t next_waiting = 0;
  std::map<std::uint64_t, OnDecided> awaited;

  Decision decide(const Request& request) override {
    if (request.domain == "throw") throw std::runtime_error("a bug");
    ended += request.lease;
    asked = fmt::format("{}x{}", request.domain, request.hits);
    for (const Descriptor& descriptor : request.descriptors) {
      asked += ";";
      for (const Entry& entry : descriptor.entries)
        asked += fmt::format(" {}={}{}", entry.key, entry.counted_as.empty() ? entry.value : entry.counted_as,
                             entry.is_secret ? "!" : "");
    }
    return {.allowed = limit.allowed, .limits = {&limit, 1}, .tightest = &limit, .lease = lease};
  }
  Decision decide_or_wait(const Request& request, std::uint64_t& waiting) override {
    waiting = std::exchange(next_waiting, 0);
    return decide(request);
  }
  void await(std::uint64_t waiting, OnDecided&& on_decided) override {
    awaited[waiting] = std::move(on_decided);
  }
  void withdraw(std::uint64_t waiting) override { awaited.erase(waiting); }
  WallTime decided_at() const override { return {}; }
  std::string_view node_name() const override { return "test"; }
  bool ready() const override { return is_ready; }
};

}  // namespace starling::spoe::testing
