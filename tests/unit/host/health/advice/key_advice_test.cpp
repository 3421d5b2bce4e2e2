#include "health/advice/key_advice.hpp"

#include <doctest/doctest.h>

#include <string>
#include <vector>

#include "advised.hpp"

namespace starling {
namespace {

constexpr wire::KeyId one{0x11111111};
constexpr wire::KeyId two{0x22222222};

PeerView keyed_peer(std::string name, std::optional<wire::KeyId> key) {
  PeerView view;
  view.name = std::move(name);
  view.state = "alive";
  view.key = key;
  return view;
}

/// A sealed cluster of three.
NodeStatus sealed() {
  NodeStatus status;
  status.cluster = "blue";
  status.keys.file = "/etc/keys";
  status.counts.keys.ids = {one};
  status.counts.keys.plain = wire::PlainPackets::refused;
  status.peers = {keyed_peer("n2", one), keyed_peer("n3", one)};
  status.listeners.sync.port = 4290;
  status.listeners.heartbeat.port = 4291;
  return status;
}

struct Said {
  std::vector<Advice> out;
  std::vector<Advice> notes;
};

Said said(const NodeStatus& status) {
  Said all;
  AdviceList list;
  advise_on_keys(status, list);
  for (const Advice& item : std::move(list).sorted()) (item.is_note() ? all.notes : all.out).push_back(item);
  return all;
}

Advice sole(const NodeStatus& status) {
  const Said all = said(status);
  REQUIRE(all.out.size() == 1);
  CHECK(all.notes.empty());
  CHECK(all.out[0].text.find('\n') == std::string::npos);
  return all.out[0];
}

bool mentions(const std::string& text, std::string_view part) {
  return text.find(part) != std::string::npos;
}

}  // namespace

TEST_SUITE("health.key_advice") {
  TEST_CASE("nothing to say of a cluster that is sealed, nor of one that knows no keys") {
    CHECK(said(sealed()).out.empty());
    CHECK(said(sealed()).notes.empty());
    NodeStatus open;
    open.peers = {keyed_peer("n2", std::nullopt)};
    CHECK(said(open).out.empty());
    CHECK(said(open).notes.empty());
  }

  TEST_CASE("a refused file says what holds meanwhile") {
    NodeStatus status = sealed();
    status.keys.error = "/etc/keys:3: expected a key";
    CHECK(sole(status).code == "key_file_refused");
    CHECK(mentions(sole(status).text, "in force (11111111): /etc/keys:3: expected a key. Fix the file"));
  }

  TEST_CASE("a change from plain to sealed is told until it is finished, and who has to go on") {
    NodeStatus status = sealed();
    status.counts.keys.plain = wire::PlainPackets::sent;
    CHECK(sole(status).code == "plain_sent");
    status.counts.keys.plain = wire::PlainPackets::accepted;
    status.peers[1].key.reset();
    CHECK(sole(status).code == "plain_accepted");
    CHECK(mentions(sole(status).text, "1 peer(s) send them (n3)"));
    status.peers[1].state = "dead";  // it sends nothing any more
    CHECK(mentions(sole(status).text, "no peer sends them"));
  }

  TEST_CASE("an old key that nobody seals with is a note; one that is used is not, nor is the first") {
    NodeStatus status = sealed();
    status.counts.keys.ids = {two, one};
    CHECK(said(status).notes.empty());  // both peers still seal with the old one
    status.peers = {keyed_peer("n2", two), keyed_peer("n3", two)};
    const Said all = said(status);
    CHECK(all.out.empty());
    REQUIRE(all.notes.size() == 1);
    CHECK(all.notes[0].code == "keys_unused");
    CHECK(all.notes[0].is_note());
    CHECK(mentions(all.notes[0].text, "No peer seals with key 11111111"));
    CHECK(mentions(all.notes[0].text, "If it is an old key, remove it"));
    CHECK(mentions(all.notes[0].text, "If it is a new key"));  // who has done the first step must not undo it
    status.peers = {keyed_peer("n2", one), keyed_peer("n3", two)};
    CHECK(said(status).notes.empty());
  }

  TEST_CASE("the first key is unused too while this node sends plain packets") {
    NodeStatus status = sealed();
    status.counts.keys.ids = {two, one};
    status.counts.keys.plain = wire::PlainPackets::accepted;
    CHECK(advised(status) == "to_do plain_accepted");
    status.counts.keys.plain = wire::PlainPackets::sent;
    CHECK(advised(status) == "to_do plain_sent, note keys_unused");
    CHECK(advice_says(status, "No peer seals with key 22222222."));
  }
}

}  // namespace starling
