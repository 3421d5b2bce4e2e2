#include "support.hpp"

using namespace starling;
using namespace starling::spoe;
using namespace starling::spoe::testing;
using namespace std::string_literals;

namespace {

struct Talk {
  NotingService service;
  Agent agent{service};
  Tally tally;

  /// The last answer of a new session.
  Received after(std::string_view input) {
    Session session(agent, tally);
    TextBuffer output;
    while (const std::size_t used = session.serve_one(input, output)) input.remove_prefix(used);
    const auto frames = frames_in(output.view());
    REQUIRE(!frames.empty());
    return frames.back();
  }
  auto variables(const std::string& messages) { return after(hello() + notify(messages)).items; }
  auto named_call(const std::string& name, std::string_view lease) {
    service.lease = lease;
    return variables(message({{"user", typed("a")}, {"starling-lease", typed(std::string_view(name))}}));
  }
};

}  // namespace

TEST_SUITE("spoe.session") {
  TEST_CASE_FIXTURE(Talk, "the hello agrees on the smaller frame size, and offers only pipelining") {
    CHECK(after(hello()).items["max-frame-size"] == "16380");
    CHECK(after(hello()).items["capabilities"] == "pipelining");
    CHECK(after(hello({{"max-frame-size", typed(1'000'000U)}})).items["max-frame-size"] == "65532");
  }

  TEST_CASE_FIXTURE(Talk, "a node that is not ready fails health checks and still answers requests") {
    const std::string health_check = hello({{"healthcheck", "\x11"}});
    CHECK(after(health_check).head.type == FrameType::agent_hello);
    service.is_ready = false;
    CHECK(after(health_check).head.type == FrameType::agent_disconnect);
    CHECK(after(hello() + notify()).items["verdict"] == "allowed");
  }

  TEST_CASE_FIXTURE(Talk, "an answer has the ids of its request, the headers, and a lease or a body") {
    service.lease = "AbC";
    Received answer = after(hello() + frame_of({.type = FrameType{50}}, "unknown") + notify());
    CHECK(answer.head.stream_id == 70'000);
    CHECK(answer.head.frame_id == 2);
    CHECK(answer.items["lease"] == "AbC");
    CHECK(answer.items["ratelimit"] == R"("each";r=4;t=7)");
    CHECK(answer.items["x_ratelimit_limit"] == "5");
    service.limit.allowed = false;
    answer = after(hello() + notify());
    CHECK(answer.items["verdict"] == "denied");
    CHECK(answer.items["retry_after"] == "7");
    CHECK(answer.items["body"] == R"({"message":"rate limit exceeded: 5 per 60 s; retry in 7 s"})");
  }

  TEST_CASE_FIXTURE(Talk, "the name of a call is no key, and the answer overwrites it") {
    CHECK(named_call("pending:1", "A").at("lease") == "A");
    CHECK(service.asked == "x1; user=a");
    CHECK(named_call("pending:2", "").at("lease") == "");
  }

  TEST_CASE_FIXTURE(Talk, "a logged name ends its call, after the check or before it") {
    named_call("pending:1", "A");
    named_call("pending:2", "B");
    agent.named_calls().on_logged("pending:1");
    agent.named_calls().on_logged("pending:3");
    CHECK(service.ended == "A");
    named_call("pending:3", "C");
    CHECK(service.ended == "AC");
  }

  TEST_CASE_FIXTURE(Talk, "a logged name ends a call that has waited for its decision") {
    service.next_waiting = 1;
    const std::string messages = message({{"starling-lease", typed("pending:1")}});
    FrameReader reader(messages);
    agent.answer(reader, frame_bytes_max);
    const auto late = agent.later();
    late->deliver_to([](std::string_view) {});
    named_call("pending:2", "B");
    agent.named_calls().on_logged("pending:1");
    service.awaited.at(1)({}, {.allowed = true, .limits = {}, .lease = "A"});
    CHECK(service.ended == "A");
  }

  TEST_CASE_FIXTURE(Talk, "the oldest names are forgotten") {
    NamedCalls& calls = agent.named_calls();
    for (int i = 0; i < 30'000; ++i) calls.on_permitted(std::to_string(i), std::to_string(i));
    calls.on_logged("0");
    calls.on_logged("20000");
    CHECK(service.ended == "20000");
  }

  TEST_CASE_FIXTURE(Talk, "a request that waits is answered after later ones, and before the goodbye") {
    TextBuffer output;
    Session session(agent, tally, [&](std::string_view frames) { output.append(frames); });
    session.serve_one(hello(), output);
    service.next_waiting = 1;
    session.serve_one(frame_of({.type = FrameType::notify, .stream_id = 9}, message({{"p", typed("x")}})),
                      output);
    session.serve_one(notify(), output);
    session.end(output);
    REQUIRE(service.awaited.contains(1));
    service.limit.allowed = false;
    service.awaited.extract(1).mapped()({}, service.decide({}));
    auto frames = frames_in(output.view());
    REQUIRE(frames.size() == 4);
    CHECK(frames[1].items["verdict"] == "allowed");
    CHECK(frames[2].head.stream_id == 9);
    CHECK(frames[2].items["verdict"] == "denied");
    CHECK(frames[3].head.type == FrameType::agent_disconnect);
  }

  TEST_CASE_FIXTURE(Talk, "the end of a session withdraws its waiting requests") {
    service.next_waiting = 1;
    CHECK(after(hello() + notify()).head.type == FrameType::agent_hello);
    CHECK(service.awaited.empty());
  }

  TEST_CASE_FIXTURE(Talk, "each message is a descriptor, and the first value of a key counts") {
    const std::string ipv4 = "\x06\x0a\x01\x02\x03";
    const std::string ipv6 = "\x07\x20\x01\x0d\xb8"s + std::string(12, '\1');
    variables(
        message({{"secret.p", typed("key")}, {"p", ipv4}, {"hits", "\x04\x03"}, {"tls", "\x11"}}) +
        message({{"secret.p", "\0"s}, {"p", typed("")}, {"p", ipv4}, {"ip", ipv6}, {"domain", typed("d")}}));
    CHECK(service.asked == "dx3; p=key! tls=1; p=10.1.2.3 ip=2001:db8:101:101::/64");
  }

  TEST_CASE_FIXTURE(Talk, "a request that makes no sense gets a verdict and counts nothing") {
    Items keys;
    for (int i = 0; i < 33; ++i) keys.emplace_back(std::to_string(i), typed("x"));
    std::string group;
    for (int i = 0; i < 65; ++i) group += message({{"p", typed("x")}});
    for (const std::string& messages :
         {message({{"", typed("x")}}), message({{"hits", typed("-1")}}),
          message({{"hits", typed("100000000000001")}}), message(keys), group}) {
      CHECK(variables(messages)["verdict"] == "nonsense");
      CHECK(variables(messages)["body"].find("expected") != std::string::npos);
    }
    CHECK(variables(message({{"domain", typed("throw")}}))["verdict"] == "unavailable");
    CHECK(service.asked.empty());
  }

  TEST_CASE_FIXTURE(Talk, "a breach of the protocol ends the session with its status, and is counted") {
    const Items breaches{{"GET / HTTP/1.1\r\n", "3"},
                         {notify(), "4"},
                         {hello() + hello(), "4"},
                         {hello() + notify(message({{"p", typed("x")}}) + "\5cut"), "4"},
                         {hello({{"supported-versions", typed("1.0,12.0")}}), "8"},
                         {hello({{"max-frame-size", typed(255U)}}), "9"},
                         {hello() + frame_of({.type = FrameType::notify, .flags = 0}, ""), "10"}};
    for (const auto& breach : breaches)
      CHECK(after(breach.first + notify()).items["status-code"] == breach.second);
    CHECK(service.asked.empty());
    CHECK(tally.faults == decltype(tally.faults){4, 1, 2});
  }
}
