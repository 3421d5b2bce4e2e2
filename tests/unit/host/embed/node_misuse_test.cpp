/// What programs do to a node that they should not, or need not care about: its handles closed by `uv_walk`,
/// calls from another thread, a fork, other rules than the peers.
#include <starling/node.hpp>

#include <doctest/doctest.h>
#include <sys/wait.h>
#include <unistd.h>
#include <uv.h>

#include <csignal>
#include <memory>
#include <string>
#include <thread>
#include <vector>

#include "own_address.hpp"

namespace starling::embed {
namespace {

const std::string three_a_year =
    "rules: [{name: x, match: {principal: '*'}, limits: [{requests: 3, per: 366d}]}]\n";

NodeOptions solitary() {
  return {.bind = "127.0.0.1",
          .sync_port = 0,
          .heartbeat_port = 0,
          .rules = three_a_year,
          .settings = {{"max-counters", "1000"}}};
}

Decision ask_once(Node& node) {
  static const Entry entry{"principal", "alice"};
  static const Descriptor descriptor{.entries = {&entry, 1}};
  return node.decide({.descriptors = {&descriptor, 1}});
}

struct Program {
  std::unique_ptr<uv_loop_t> loop = std::make_unique<uv_loop_t>();
  int closed = 0;

  Program() {
    REQUIRE(uv_loop_init(loop.get()) == 0);
    loop->data = &closed;
  }
  void run() { uv_run(loop.get(), UV_RUN_DEFAULT); }
  /// The usual end of a libuv program.
  void close_all(bool with_callback = false) {
    const uv_close_cb count = [](uv_handle_t* handle) { ++*static_cast<int*>(handle->loop->data); };
    uv_walk(
        loop.get(),
        [](uv_handle_t* handle, void* callback) {
          if (uv_is_closing(handle) == 0) uv_close(handle, *static_cast<const uv_close_cb*>(callback));
        },
        const_cast<uv_close_cb*>(with_callback ? &count : &none));
  }
  void end() {
    run();
    CHECK(uv_loop_close(loop.get()) == 0);
    loop.reset();
  }

  static constexpr uv_close_cb none = nullptr;
};

/// Waits for a child process; the signal that ended it, or its exit code.
int end_of(pid_t child) {
  int status = 0;
  REQUIRE(waitpid(child, &status, 0) == child);
  return WIFSIGNALED(status) ? WTERMSIG(status) : WEXITSTATUS(status);
}

}  // namespace

TEST_SUITE("embed.node_misuse") {
  TEST_CASE("its handles may be closed by the program, and the node destroyed at any moment after") {
    for (const bool with_neighbors : {false, true}) {
      for (int moment = 0; moment < 4; ++moment) {
        CAPTURE(moment);
        Program program;
        NodeOptions options = solitary();
        if (with_neighbors) {
          options.neighborhood = "127.0.0.1:9,nowhere.invalid";
          options.heartbeat_port = 24293;
          options.bind = own_address();
          options.settings["dns-servers"] = own_address() + ":9";
        }
        auto node = std::make_unique<Node>(program.loop.get(), options);
        REQUIRE_FALSE(node->start());
        for (int i = 0; i < 3; ++i) uv_run(program.loop.get(), UV_RUN_NOWAIT);
        program.close_all(true);
        ask_once(*node);
        node->resolve_now();
        if (moment == 0) node.reset();  // while they close
        if (moment == 1) uv_run(program.loop.get(), UV_RUN_NOWAIT);
        if (moment == 1) node.reset();
        program.run();
        CHECK(program.closed >= 4);
        if (moment == 2) node.reset();  // when they are closed
        program.end();
        node.reset();  // when the loop is gone
      }
    }
  }

  TEST_CASE("closed by the program before, during or after stop, nothing hangs") {
    for (int turns = -1; turns < 6; ++turns) {
      CAPTURE(turns);
      Program program;
      Node node(program.loop.get(), solitary());
      REQUIRE_FALSE(node.start());
      bool told = false;
      if (turns < 0) program.close_all();
      node.stop([&] { told = true; });
      for (int i = 0; i < turns; ++i) uv_run(program.loop.get(), UV_RUN_NOWAIT);
      if (turns >= 0) program.close_all();
      program.run();
      if (turns < 0) CHECK(told);
      if (!told) node.stop([&] { told = true; });  // the first was cut off
      program.run();
      CHECK(told);
      CHECK(node.state() == State::left);
      program.end();
    }
  }

  TEST_CASE("decide on another thread ends the process with a message that names the mistake") {
    int pipe_ends[2];
    REQUIRE(pipe(pipe_ends) == 0);
    const pid_t child = fork();
    if (child == 0) {
      dup2(pipe_ends[1], STDERR_FILENO);
      std::signal(SIGABRT, SIG_DFL);  // doctest's handler would report it as a failure
      uv_loop_t loop;
      uv_loop_init(&loop);
      Node node(&loop, solitary());
      if (node.start()) _exit(1);
      ask_once(node);
      uv_run(&loop, UV_RUN_NOWAIT);
      std::thread([&] { ask_once(node); }).join();  // the loop may still move there
      ask_once(node);
      _exit(2);
    }
    close(pipe_ends[1]);
    std::string said(1000, '\0');
    const ssize_t bytes = read(pipe_ends[0], said.data(), said.size());
    close(pipe_ends[0]);
    CHECK(end_of(child) == SIGABRT);
    REQUIRE(bytes > 0);
    said.resize(static_cast<std::size_t>(bytes));
    CHECK(said.starts_with("starling: Node::decide() was called on another thread than "));
  }

  TEST_CASE("a child process says that it counts as the same node") {
    Program program;
    std::vector<std::string> lines;
    NodeOptions options = solitary();
    options.log_level = LogLevel::warn;
    options.log = [&](LogLevel, std::string_view line) { lines.emplace_back(line); };
    Node node(program.loop.get(), options);
    REQUIRE_FALSE(node.start());
    const pid_t child = fork();
    if (child == 0) {
      for (int i = 0; i < 3; ++i) ask_once(node);
      const auto is_told = [](const std::string& text) {
        return text.starts_with("this process is a fork of ");
      };
      const Status status = node.status();
      _exit(lines.size() == 1 && is_told(lines[0]) && status.advice.size() == 1 && is_told(status.advice[0])
                ? 7
                : 1);
    }
    CHECK(end_of(child) == 7);
    ask_once(node);
    CHECK(lines.empty());
    CHECK(node.status().advice.empty());
    node.stop(nullptr);
    program.end();
  }

  TEST_CASE("peers whose rules differ only in domain or name are reported at once, until they are the same") {
    Program program;
    std::vector<std::string> lines;
    const std::string first = own_address(0);
    const std::string second = own_address(1);
    const auto member = [&](const std::string& address, std::string rules) {
      NodeOptions options = solitary();
      options.neighborhood = first + "," + second;
      options.bind = options.node_name = address;
      options.heartbeat_port = 24292;
      options.rules = std::move(rules);
      options.log_level = LogLevel::warn;
      options.log = [&lines](LogLevel, std::string_view line) { lines.emplace_back(line); };
      return options;
    };
    const auto run_until = [&](auto condition) {
      for (const std::uint64_t until = uv_hrtime() + 20'000'000'000; !condition() && uv_hrtime() < until;)
        uv_run(program.loop.get(), UV_RUN_ONCE);
      REQUIRE(condition());
    };
    Node one(program.loop.get(), member(first, three_a_year));
    Node two(program.loop.get(), member(second, "domain: gateway\n" + three_a_year));
    REQUIRE_FALSE(one.start());
    REQUIRE_FALSE(two.start());
    const auto differ = [](const Node& node) { return !node.peers().empty() && node.peers()[0].other_rules; };
    run_until([&] { return differ(one) && differ(two); });
    REQUIRE(one.status().advice.size() == 1);
    CHECK(one.status().advice[0].starts_with("1 peer(s) have other rules than this node: " + second + "."));
    run_until([&] { return lines.size() == 2; });
    const std::string warning = "peers have other rules than this node: ";
    CHECK((lines[0].starts_with(warning + first) || lines[0].starts_with(warning + second)));

    CHECK_FALSE(two.replace_rules(three_a_year));
    run_until([&] { return !differ(one) && !differ(two); });
    CHECK(one.status().advice.empty());
    one.stop(nullptr);
    two.stop(nullptr);
    program.end();
  }
}

}  // namespace starling::embed
