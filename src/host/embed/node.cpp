/// Implements `Node` of the public API: runs the internal node on the caller's loop and turns exceptions into
/// errors.
#include "node/engine_driver.hpp"

#include <starling/node.hpp>

#include <exception>
#include <new>
#include <optional>
#include <utility>

#include "base/shown_text.hpp"
#include "config/key_file.hpp"
#include "embed/callback_log.hpp"
#include "embed/caller_check.hpp"
#include "embed/options_reader.hpp"
#include "embed/program_text.hpp"
#include "embed/public_view.hpp"
#include "embed/stopper.hpp"
#include "health/watches/differing_rules.hpp"

namespace starling::embed {
namespace {

constexpr std::string_view out_of_memory =
    "out of memory: cannot reserve memory for max-counters counters; choose a lower number";

constexpr std::string_view forked =
    "this process is a fork of the one that started the node. If both go on, they count as one node, and "
    "each lets the whole limit pass: fork first, then create and start a node in each process";

}  // namespace

struct Node::Impl {
  Impl(uv_loop_s* callers, NodeOptions given)
      : loop(*callers), options(std::move(given)), log(make_callback_log(options.log, options.log_level)) {}

  Error start();
  CountedDecision decide(const Request& request, MayWait may_wait) noexcept;
  bool has_left();
  /// Called from the loop once a second.
  void look();
  void warn_of_fork();
  void warn_of_other_rules();
  void on_failure(std::string_view what) noexcept;
  Status status() const;

  Loop loop;
  NodeOptions options;
  Log log;
  std::optional<starling::EngineDriver> node;  // set from a successful start until the node has left
  bool tried = false;
  bool stopping = false;
  MayWait may_wait_now = MayWait::yes;
  CallerCheck caller;
  bool fork_warned = false;
  bool other_rules_warned = false;
  Status last;  // final status, set when the node has left
  std::chrono::milliseconds drain_timeout{};
  std::string key_file;
  std::function<void()> on_stopped;
  std::optional<Stopper> stopper;
};

Error Node::Impl::start() {
  if (std::exchange(tried, true))
    return Error("expected a new node, found one that was already started; create another one");
  if (stopping) return Error("expected a new node, found one that was stopped; create another one");
  auto plan = read_options(options);
  if (!plan) return Error(std::move(plan.error()));
  for (const std::string& warning : plan->warnings) log->warn("{}", warning);
  drain_timeout = plan->options.settings.drain_timeout;
  key_file = plan->options.settings.key_file;
  node.emplace(loop, std::move(plan->options), log);
  if (auto started = node->start(); !started) {
    node.reset();
    return Error(program_text(started.error()));
  }
  caller = CallerCheck();
  node->health().set_watch([this] { look(); });
  return {};
}

void Node::Impl::look() {
  caller.on_loop();
  if (caller.is_forked()) warn_of_fork();
  warn_of_other_rules();
}

void Node::Impl::warn_of_fork() {
  if (!std::exchange(fork_warned, true)) log->warn("{}", forked);
}

void Node::Impl::warn_of_other_rules() {
  std::string names;
  const std::uint64_t own = node->rules_digest();
  for (const PeerView& peer : node->peers())
    if (has_other_rules(peer, own)) names += (names.empty() ? "" : ", ") + shown(peer.name);
  if (std::exchange(other_rules_warned, !names.empty()) || names.empty()) return;
  log->warn(
      "peers have other rules than this node: {}. Rules that differ in `domain`, `name`, `match` or window "
      "are counted separately, so each part of the cluster may let the whole limit pass. Give all nodes the "
      "same rules",
      names);
}

void Node::Impl::on_failure(std::string_view what) noexcept {
  node->health().report(Incident::decisions_failed, 1, what);
}

Status Node::Impl::status() const {
  if (!node) return last;
  Status status = status_of(node->status());
  if (caller.is_forked()) status.advice.emplace(status.advice.begin(), forked);
  return status;
}

/// Returns true when the node has left the cluster, can no longer do so, or was never started; its handles
/// are then closing.
bool Node::Impl::has_left() {
  if (node && node->state() != EngineState::left && !node->is_cut_off()) return false;
  if (node) {
    may_wait_now = MayWait::no;
    node->deny_waiting();
    if (node->state() == EngineState::left) node->finish_saving();
    last = status();
    last.state = State::left;
    log->info("left");
  }
  node.reset();
  return true;
}

Node::Node(uv_loop_s* loop, NodeOptions options) : impl_(std::make_unique<Impl>(loop, std::move(options))) {}
Node::~Node() = default;

Error Node::start() {
  try {
    return impl_->start();
  } catch (const std::bad_alloc&) {
    impl_->node.reset();
    return Error(std::string(out_of_memory));
  } catch (const std::exception& problem) {
    impl_->node.reset();
    return Error(problem.what());
  }
}

CountedDecision Node::Impl::decide(const Request& request, MayWait may_wait) noexcept {
  if (!node) return {};
  if (!caller.is_on_thread()) end_after_call_on_other_thread("Node::decide()");
  try {
    if (caller.is_forked()) warn_of_fork();
    return node->decide(request, may_wait);
  } catch (const std::exception& problem) {
    on_failure(problem.what());
  } catch (...) {
    on_failure("unknown exception");
  }
  return {};
}

Decision Node::decide(const Request& request) noexcept {
  return impl_->decide(request, MayWait::no);
}

std::uint64_t Node::decide_then(const Request& request, std::function<void(const Decision&)> on_decided) {
  const CountedDecision decision = impl_->decide(request, impl_->may_wait_now);
  if (outcome_of(decision) != DecisionOutcome::pending)
    on_decided(decision);
  else
    impl_->node->await(decision.waiting,
                       [tell = std::move(on_decided)](const Request&, const Decision& late) { tell(late); });
  return decision.waiting;
}

void Node::withdraw(std::uint64_t waiting) noexcept {
  if (impl_->node) impl_->node->withdraw(waiting);
}

bool Node::ready() const noexcept {
  return state() == State::ready;
}

State Node::state() const noexcept {
  return impl_->node ? state_of(impl_->node->state()) : impl_->last.state;
}

std::vector<Peer> Node::peers() const {
  return impl_->node ? peers_of(impl_->node->peers(), impl_->node->rules_digest()) : std::vector<Peer>{};
}

Status Node::status() const {
  return impl_->status();
}

Error Node::replace_rules(std::string_view yaml) {
  try {
    if (!impl_->node) return Error("expected a running node, found one that is not started or has left");
    auto file = read_rules(yaml);
    if (!file) {
      impl_->node->health().reload_failed(file.error().substr(0, file.error().find('\n')));
      return Error(std::move(file.error()));
    }
    for (const ConfigError& warning : file->warnings) impl_->log->warn("{}", warning.to_string());
    const std::size_t count = file->rules.rules.size();
    (void)impl_->node->replace_rules(PreparedRules(std::move(file->rules), impl_->node->rules_hash()),
                                     "replace_rules()");
    impl_->log->info({{"rules", count}}, "rules replaced");
    return {};
  } catch (const std::exception& problem) {
    return Error(problem.what());
  }
}

Error Node::reload_keys() {
  try {
    if (!impl_->node) return Error("expected a running node, found one that is not started or has left");
    if (impl_->key_file.empty())
      return Error("expected a key-file among the settings, found none; set it before start()");
    const auto keys = read_key_file(impl_->key_file);
    if (!keys) {
      impl_->node->keys_refused(keys.error());
      return Error(keys.error());
    }
    impl_->node->replace_keys(*keys);
    impl_->log->info({{"keys", to_text(*keys)}, {"from", impl_->key_file}}, "gossip keys changed");
    return {};
  } catch (const std::exception& problem) {
    return Error(problem.what());
  }
}

void Node::resolve_now() {
  if (impl_->node) impl_->node->resolve_now();
}

void Node::drain() {
  if (impl_->node && (state() == State::joining || state() == State::ready)) impl_->node->begin_leave();
}

void Node::stop(std::function<void()> on_stopped) {
  Impl& impl = *impl_;
  impl.on_stopped = std::move(on_stopped);
  if (std::exchange(impl.stopping, true)) {
    if (impl.stopper && !impl.stopper->is_cut_off()) return;  // it will call the new callback
  } else if (impl.node) {
    drain();
    impl.node->finish_leave(Loop::now() + impl.drain_timeout);
  }
  impl.stopper.emplace(
      impl.loop, [&impl] { return impl.has_left(); },
      [&impl] {
        impl.stopper.reset();
        const auto told = std::move(impl.on_stopped);
        if (told) told();  // must be last: it may destroy the node
      });
}

}  // namespace starling::embed
