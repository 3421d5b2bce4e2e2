/// The engine of a node without any I/O, for programs that use their own sockets, clocks and timers.
///
/// Time, datagrams and requests are parameters. The engine sends datagrams through `Effects`, and
/// `next_deadline_ns` says when to call `on_tick` next. It is the same engine as in `starling node` and
/// speaks the same protocol.
///
///     engine.on_resolved(endpoints, now, effects);          // whenever the list of nodes was resolved
///     engine.on_datagram(from, Port::sync, bytes, now, effects);
///     if (engine.next_deadline_ns() <= now.monotonic_ns) engine.on_tick(now, effects);
///
/// After each batch of inputs, call `on_tick` if the deadline has passed. Otherwise set one timer for the
/// deadline. Every input, `decide` included, may move the deadline to an earlier time.
///
/// **Threads.** An engine has no lock and is not tied to a thread, but allows only one call at a time.
/// Several engines are independent of each other.
///
/// **Errors.** These functions throw only `std::bad_alloc`, when there is no memory for tables or results,
/// and the exceptions of your own `Effects`. `Effects` should not throw: the engine never resumes the work
/// that an exception interrupts. A broken invariant aborts the process.
#pragma once

#if __cplusplus <= 201703L
#error "Starling needs C++20: compile with -std=c++20"
#else

#include <starling/error.hpp>
#include <starling/request.hpp>
#include <starling/view.hpp>

#include <array>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace starling::embed {

/// The current time on both clocks, read together.
struct Time {
  std::int64_t monotonic_ns = 0;  ///< nanoseconds since any fixed moment, never decreasing; for durations
  std::int64_t wall_ms = 0;       ///< milliseconds since 1970-01-01 UTC; selects the windows of the limits
};

/// Value of `next_deadline_ns()` when no call of `on_tick` is needed.
inline constexpr std::int64_t never_ns = INT64_MAX;

/// The two UDP ports of a node: the one that received a datagram, or the one to send it from.
enum class Port : std::uint8_t {
  sync,       ///< counts, overrides and names of keys; 4290 by default
  heartbeat,  ///< membership: which nodes are alive; 4291 by default
};

/// An address and a UDP port.
struct Endpoint {
  /// In network byte order; IPv4 as IPv4-mapped IPv6 (::ffff:a.b.c.d).
  std::array<std::uint8_t, 16> address{};
  std::uint32_t scope = 0;  ///< interface index of a link-local IPv6 address, else 0
  std::uint16_t port = 0;   ///< in host byte order

  /// Parses "10.0.0.1" or "fd00::1", without brackets and scope. Returns `nullopt` if `text` is not an
  /// address.
  static std::optional<Endpoint> parse(std::string_view text, std::uint16_t port);
  /// "10.0.0.1:4290" or "[fd00::1]:4290".
  std::string to_string() const;
  /// Equal in every part.
  friend bool operator==(const Endpoint&, const Endpoint&) = default;
};

/// The interface through which an engine sends datagrams and reports events. The engine calls it only during
/// those of its functions that have an `Effects` parameter. An implementation must not call the engine.
class Effects {
 public:
  /// The engine does not own the object and uses it only during the call that it is passed to.
  virtual ~Effects() = default;
  /// Sends `datagram` (at most 1,232 bytes, valid during the call) from the port `via`. It may be lost: the
  /// engine needs no report of errors.
  virtual void send(Port via, const Endpoint& to, std::span<const std::byte> datagram) = 0;
  /// Reports an event for a log, such as "peer_alive" or "became_ready". `peer`: name of the peer that the
  /// event is about, else empty. The default does nothing. Both views are valid during the call.
  virtual void notify(std::string_view what, std::string_view peer);
};

// With _GLIBCXX_DEBUG, maps and vectors have another layout. If program and library differ in this, linking
// fails with this name in the message; without it the program would crash.
#ifdef _GLIBCXX_DEBUG
inline namespace needs_library_built_with_GLIBCXX_DEBUG {
#endif
/// Options of an engine. Those that are left out have the defaults of `starling node`.
struct EngineOptions {
  /// Id of this run of the node: random, not 0, never used before. The counts of the node are stored under
  /// it.
  std::uint64_t origin = 0;
  /// Seed of all other random values (jitter, phases). The same seed and inputs give the same outputs. Use a
  /// random seed except in a replay: a client or peer that knows it can choose keys that collide in the
  /// counter table and slow the engine down.
  std::uint64_t seed = 0;
  /// Engines with different cluster names ignore each other; empty: "starling".
  std::string cluster = {};
  /// Name of this node for peers and people; printable ASCII; empty: "node".
  std::string node_name = {};
  /// UDP port on which this node receives counts. Heartbeats announce it to the peers.
  std::uint16_t sync_port = 4290;
  /// True: joins the nodes that are passed to `on_resolved`. False: a cluster of one node, which is ready at
  /// once.
  bool has_neighborhood = true;
  /// Rules as YAML text; empty: each `principal` may make 100 requests per 10 s.
  std::string rules = {};
  /// Other settings, as in `NodeOptions::settings`: heartbeat-interval, sync-interval, join-timeout,
  /// max-counters (`start()` reserves memory for all counters), egress-limit, secret-keys, show-secrets,
  /// strict-wait.
  std::map<std::string, std::string> settings = {};
};
#ifdef _GLIBCXX_DEBUG
}
#endif

/// The engine of one node.
class Engine {
 public:
  /// Only stores the options; `start` reads them.
  explicit Engine(EngineOptions options);
  /// Without a call of `leave` before, peers treat this like a crash of the node.
  ~Engine();
  Engine(const Engine&) = delete;
  Engine& operator=(const Engine&) = delete;

  /// Reads the options and reserves memory, which blocks. Until it has succeeded, the engine ignores all
  /// inputs, and `decide` allows every request and counts nothing. Errors: an option or the rules are
  /// invalid, there is not enough memory, or the engine was already started.
  Error start(Time now);

  /// Decides whether a request may pass, and counts it if so. The views in `request` must be valid during the
  /// call; those in the result are valid until the next call. Cost: O(rules x descriptors), without memory
  /// allocation for known callers.
  ///
  /// Under `admission: strict` it denies with `Denial::unproved` what it cannot prove at once. The default,
  /// `confirmed`, works like `optimistic` here, so parallel requests at several nodes can exceed a limit.
  Decision decide(const Request& request, Time now) noexcept;
  /// See `Node::decide_then`. The callback of a request that has waited runs at the end of an `on_tick`.
  std::uint64_t decide_then(const Request& request, Time now,
                            std::function<void(const Decision&)> on_decided);
  /// See `Node::withdraw`.
  void withdraw(std::uint64_t waiting) noexcept;

  /// Processes a datagram of at most 65,535 bytes that arrived at the port `to` of this node. Returns an
  /// empty view if it was accepted, else the reason for the refusal, such as "wrong_cluster" or "from_self";
  /// this text is always valid.
  std::string_view on_datagram(const Endpoint& from, Port to, std::span<const std::byte> bytes, Time now,
                               Effects& effects);
  /// Sets the neighborhood: the heartbeat endpoints of all nodes of the cluster; this node may be among them.
  /// Replaces the previous list.
  void on_resolved(std::span<const Endpoint> neighborhood, Time now, Effects& effects);
  /// Does the work that is due: flushes, acknowledgements, heartbeats, expiry. Calling it too early or too
  /// late is harmless.
  void on_tick(Time now, Effects& effects);
  /// When to call `on_tick` next, on the clock of `Time::monotonic_ns`. May be in the past. `never_ns`: no
  /// call is needed.
  std::int64_t next_deadline_ns() const noexcept;

  /// See `Node::replace_rules`.
  Error replace_rules(std::string_view yaml);

  /// Starts to leave the cluster: the state becomes `leaving`, and all unsent counts are sent at once.
  /// Continue to pass inputs to the engine. A later `on_tick` sets the state to `left`, when all live peers
  /// have acknowledged all counts or `deadline_ns` has passed. Hits that are admitted after this call may be
  /// lost.
  void leave(std::int64_t deadline_ns, Time now, Effects& effects);

  /// The current state; `idle` before `start()` has succeeded.
  State state() const noexcept;
  /// All other nodes of the neighborhood, and the addresses that have not answered yet.
  std::vector<Peer> peers(Time now) const;
  /// Totals since `start()`, and the use of the counter table.
  Counts counts() const;

 private:
  struct Impl;
  std::unique_ptr<Impl> impl_;
};

}  // namespace starling::embed

#endif
