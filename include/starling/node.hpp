/// A Starling node inside your program, on your own libuv loop.
///
/// The node is a full member of the cluster, like `starling node` processes and other embedded nodes: it
/// shares their gossip, counts and limits. `decide` answers from memory, without any network call.
///
///     starling::embed::Node node(uv_default_loop(), {.neighborhood = "10.0.0.1,10.0.0.2", .rules = yaml});
///     if (auto error = node.start()) return fail(error.message());
///     ...
///     if (!node.decide(request).allowed) answer_429();
///
/// **Threads.** Call everything, the constructor and the destructor included, on the thread that runs the
/// loop. Callbacks run on that thread too. The node uses other threads to write the files of `state-dir`,
/// and to compare large sets of rules. `decide` on another thread ends the process with a message.
///
/// **Errors.** Functions that return a container or take a function may throw `std::bad_alloc`; nothing else
/// is thrown. If there is no memory to decide a request, it is allowed and counted in `Counts::failed`. A
/// broken invariant aborts the process, as in `starling node`; so does running out of file descriptors.
///
/// **The process.** A node reads no settings from the environment, handles no signals, opens no TCP port, and
/// writes to no stream: log lines go to a callback. It sends DNS queries by TCP when a server asks for that,
/// so ignore SIGPIPE, as every libuv program should. It never runs, stops or closes the loop. It initialises
/// c-ares for the whole process, with the memory functions of the C library. Your program may use c-ares too,
/// but not with other memory functions (`ares_library_init_mem`).
///
/// **fork.** Create and start a node after `fork`, in each process that needs one. After a fork, both
/// processes would count as the same node, and each would let the whole limit pass; the node notices this,
/// logs a warning and adds it to `Status::advice`. A program that forks into the background and ends the
/// parent is fine.
///
/// **Compatibility.** The API may still change between minor versions. There is no stable ABI and only a
/// static library: compile with the headers of the same version, as C++20 or later.
#pragma once

#if __cplusplus <= 201703L
#error "Starling needs C++20: compile with -std=c++20"
#else

#include <starling/error.hpp>
#include <starling/request.hpp>
#include <starling/view.hpp>

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

struct uv_loop_s;  // libuv's uv_loop_t

namespace starling::embed {

/// Severity of a log line.
enum class LogLevel : std::uint8_t {
  trace,  ///< every step
  debug,  ///< details for debugging, such as each dropped datagram
  info,   ///< normal events: peers that join and leave, changed rules
  warn,   ///< may need attention: a peer that does not answer, wrong clocks
  error,  ///< needs attention: a full counter table
};

// With _GLIBCXX_DEBUG, maps and vectors have another layout. If program and library differ in this, linking
// fails with this name in the message; without it the program would crash.
#ifdef _GLIBCXX_DEBUG
inline namespace needs_library_built_with_GLIBCXX_DEBUG {
#endif
/// Options of a node. Those that are left out have the defaults of `starling node`.
struct NodeOptions {
  /// Comma-separated names or addresses of all nodes; this node may be among them. Each may have a port
  /// (`10.0.0.7:4291`, `[fd00::7]:4291`). Names are resolved by DNS, repeatedly. Empty: a cluster of one
  /// node.
  std::string neighborhood = {};
  /// Address of both UDP ports; empty or "*": all addresses, IPv6 and IPv4.
  std::string bind = {};
  /// UDP port for counts; default 4290. 0 picks a free port.
  std::optional<std::uint16_t> sync_port = {};
  /// UDP port for heartbeats; default 4291. Entries of `neighborhood` without a port have the same one. 0
  /// picks a free port, and then those entries have 4291. Running peers learn such a port from this node's
  /// heartbeats, but nodes that start later do not look there. So use 0 only for a cluster of one node, or
  /// for a short time while another process has the port: docs/embedding.md shows how.
  std::optional<std::uint16_t> heartbeat_port = {};
  /// Nodes with different cluster names ignore each other; empty: "starling".
  std::string cluster = {};
  /// Name of this node for peers and people; printable ASCII; empty: the host name. Need not be unique.
  std::string node_name = {};
  /// Rules as YAML text, as in a rules file. Its `settings:` apply too, except where these options set a
  /// value. If both this and `rules_path` are empty, each `principal` may make 100 requests per 10 s.
  ///
  /// All nodes of a cluster need the same rules, `starling node` processes included. A limit is shared only
  /// by nodes whose rules have the same `domain`, `name`, `match` and window; otherwise each lets the whole
  /// limit pass. `Peer::other_rules`, `Status::advice` and the log report peers with other rules.
  std::string rules = {};
  /// Instead of `rules`: a rules file, or a directory of them. `start()` reads it once; see `replace_rules`.
  std::string rules_path = {};
  /// Other settings, by the name of their flag and with the same values: dns-servers, resolve-interval,
  /// heartbeat-interval, sync-interval, join-timeout, unlisted-timeout, drain-timeout, max-counters
  /// (`start()` reserves memory for all counters), egress-limit, key-file (`start()` reads it; see
  /// `reload_keys`), state-dir (`start()` reads it), state-interval, state-names, secret-keys, show-secrets,
  /// strict-wait.
  std::map<std::string, std::string> settings = {};
  /// Receives log lines, without time stamp and line end; null: no log. It must not call the node and should
  /// not throw; exceptions are ignored. `line` is valid during the call.
  std::function<void(LogLevel level, std::string_view line)> log = {};
  /// Lines of a lower level are not logged.
  LogLevel log_level = LogLevel::info;
};
#ifdef _GLIBCXX_DEBUG
}
#endif

/// One node. Several nodes may share a loop; each needs its own ports or its own address.
class Node {
 public:
  /// Only stores the options; `start` reads them. `loop` must outlive the node, and must run at least once
  /// after the node is destroyed (see the destructor).
  Node(uv_loop_s* loop, NodeOptions options);

  /// Without a call of `stop()` before, peers treat this like a crash. Hits that were not sent yet are lost:
  /// at most those of the last `sync-interval`, or of eight times that for callers far from their limits when
  /// there are thousands of callers. Peers take some seconds to declare the node dead.
  ///
  /// The destructor closes the handles, and the loop frees them in its next iterations. So run the loop until
  /// it has no more work (`uv_run(loop, UV_RUN_DEFAULT)`) before `uv_loop_close`. After the callback of
  /// `stop()`, no handle is left. The destructor may be called in any callback of the loop and in that of
  /// `stop()`, but not in `log` or that of `decide_then`.
  ///
  /// Your program may also close the handles of the node itself, as `uv_walk` with `uv_close` on everything
  /// does at the end of many libuv programs. Peers treat this like a crash too. If the loop has finished
  /// closing them, the node may be destroyed after the loop.
  ~Node();
  Node(const Node&) = delete;
  Node& operator=(const Node&) = delete;

  /// Reads the options, opens the sockets and starts to resolve the neighborhood. Blocks while it reads the
  /// rules (about a second per MB) and reserves memory, but does not wait for peers. From now on the node
  /// keeps the loop alive. Errors: an option or the rules are invalid, a port is in use, there is not enough
  /// memory, or the node was already started. After an error the node stays idle; create another one.
  Error start();

  /// Decides whether a request may pass. If so, counts it, and gossip adds it to the counts of the whole
  /// cluster. The views in `request` must be valid during the call; those in the result are valid until the
  /// next call of any function of this node. Cost: O(rules x descriptors), without memory allocation for
  /// known callers. Never blocks. When the node is idle or has left, every request is allowed, uncounted and
  /// without `limits`; check `ready()` or `state()`.
  ///
  /// Under `admission: strict` it denies with `Denial::unproved` what it cannot prove at once. The default,
  /// `confirmed`, works like `optimistic` here, so parallel requests at several nodes can exceed a limit.
  Decision decide(const Request& request) noexcept;

  /// Like `decide`, but the request may wait for the peers, at most for `strict-wait`. Only this form keeps
  /// limits exactly. Returns 0 if `on_decided` has been called inside this call. Otherwise it returns
  /// a number for `withdraw`, and `on_decided` is called once, from the loop; the node has a copy of
  /// `request`.
  ///
  /// The decision is valid until `on_decided` returns or calls the node. It must not throw, and must not
  /// destroy the node. What still waits when the node has left is denied, without `limits`. If the node is
  /// destroyed earlier, the callback never runs.
  std::uint64_t decide_then(const Request& request, std::function<void(const Decision&)> on_decided);
  /// The client of a waiting request has left: its callback never runs, and it counts nothing unless it was
  /// decided already. Other numbers are ignored.
  void withdraw(std::uint64_t waiting) noexcept;

  /// True if the node has the counts of its peers (or `join-timeout` is over) and is not leaving. Use it for
  /// a readiness probe. Requests may be decided earlier, but then more than the limit may pass.
  bool ready() const noexcept;
  /// The current state; `idle` before `start()` has succeeded.
  State state() const noexcept;

  /// All other nodes of the neighborhood, and the addresses that have not answered yet. Empty when idle or
  /// left.
  std::vector<Peer> peers() const;
  /// The status of the whole node. Meant for people and monitoring; too slow to call for every request. After
  /// the node has left: its last status.
  Status status() const;

  /// Replaces the rules. A rule that keeps its name and windows keeps its counts. Blocks like `start()`. The
  /// `settings:` in the text must be valid but are ignored. Errors: the text is invalid (the old rules stay
  /// in force), or the node is idle or has left.
  Error replace_rules(std::string_view yaml);

  /// Reads the key-file of the settings again and uses its keys from now on. A node does not watch the file:
  /// call this when it has changed. Errors: the file is invalid (the old keys stay in use), the setting is
  /// missing, or the node is idle or has left.
  Error reload_keys();
  /// Resolves the neighborhood now instead of after the next `resolve-interval`.
  void resolve_now();

  /// Makes the node not ready and sends all unsent counts at once. The node still decides and counts. Call it
  /// while your own clients finish their requests. Does nothing when the node is idle, leaving or has left.
  void drain();
  /// Leaves the cluster and closes all handles. First sends all counts to the peers and waits for their
  /// acknowledgements, for at most `drain-timeout` (10 s by default; a cluster of one node does not wait).
  /// Hits that are admitted after this call may be lost. `on_stopped` is called once, from the loop, never
  /// inside this call. By then the node has no handle left in the loop, so `uv_loop_close` succeeds as soon
  /// as `uv_run` has returned. The callback may destroy the node. A second call of `stop` replaces a callback
  /// that has not run yet. If the node is destroyed earlier, or your program closes its handles meanwhile,
  /// the callback never runs.
  void stop(std::function<void()> on_stopped);

 private:
  struct Impl;
  std::unique_ptr<Impl> impl_;
};

}  // namespace starling::embed

#endif
