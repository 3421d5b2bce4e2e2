/// Machines that are listed by addresses which their packets do not come from.
#include <doctest/doctest.h>

#include "membership/membership.hpp"
#include "support.hpp"

namespace starling {
namespace {

/// We are 10.0.0.1; the list has another address of ours, 10.0.0.11, or of the peer at 10.0.0.2, 10.0.0.12.
struct ListedAddresses : Fixture {
  void list(std::vector<Endpoint> listed, std::vector<Endpoint> own = {}) {
    membership.on_resolved(listed, now, effects, own);
  }
  /// `origin` gets what we send to `reached`, and answers from `source`.
  Result<Membership::Heard> answer_from(const Endpoint& source, OriginId origin, const Endpoint& reached) {
    const wire::Heartbeat ours = compose(reached);
    return hear(source, from(origin, &ours));
  }
  OriginId owner(const Endpoint& endpoint) const { return membership.addresses().find(endpoint)->origin; }
};

}  // namespace

TEST_SUITE("membership.own_addresses") {
  TEST_CASE("a heartbeat that comes back makes the address that it went to ours, whatever its source") {
    ListedAddresses f;
    const Endpoint by_name{Address::v4(127, 0, 1, 1), 4291};
    f.list({by_name});
    CHECK(f.membership.known_count() == 2);
    const auto outcome = f.hear_own(by_name, Endpoint{Address::v4(127, 0, 0, 1), 4291});
    CHECK(outcome == std::unexpected(Error{ErrorCode::from_self}));
    CHECK(f.membership.known_count() == 1);
    CHECK(f.membership.everybody_listed_is_here());
    CHECK_FALSE(f.membership.isolated());
  }

  TEST_CASE("a heartbeat in our name with a clock that we never sent there makes nothing ours") {
    ListedAddresses f;
    f.list({at(1), at(3)});
    f.compose(at(3));
    wire::Heartbeat forged = f.from(self);
    for (const std::uint64_t clock_ns : {std::uint64_t{0}, std::uint64_t{1}, forged.sent_ns + 1'000'000}) {
      forged.sent_ns = clock_ns;
      CHECK(f.hear(at(3), forged) == std::unexpected(Error{ErrorCode::from_self}));
    }
    CHECK(f.membership.known_count() == 3);
    f.hear_own(at(1), at(3));  // this one went to 10.0.0.1
    CHECK(f.membership.addresses().find(at(1))->is_self);
    CHECK_FALSE(f.membership.addresses().find(at(3))->is_self);
    CHECK(f.membership.known_count() == 2);
  }

  TEST_CASE("an answer from another address shows whose the listed one is") {
    ListedAddresses f;
    f.list({at(1), at(12)});
    f.hear_own(at(1));
    f.meet(other, at(2));
    CHECK(f.membership.known_count() == 3);
    CHECK_FALSE(f.membership.everybody_listed_is_here());
    REQUIRE(f.answer_from(at(2), other, at(12)));
    CHECK(f.owner(at(12)) == other);
    CHECK(f.membership.known_count() == 2);
    CHECK(f.membership.everybody_listed_is_here());

    // An orderly stop leaves us alone, not isolated.
    const wire::Heartbeat ours = f.compose(at(2));
    wire::Heartbeat goodbye = f.from(other, &ours);
    goodbye.state = wire::NodeState::left;
    f.hear(at(2), goodbye);
    CHECK(f.membership.known_count() == 1);
    CHECK_FALSE(f.membership.isolated());

    // Another life in its place is found out by the next answer.
    f.now += seconds(1);
    f.meet(OriginId{201}, at(2));
    REQUIRE(f.answer_from(at(2), OriginId{201}, at(12)));
    CHECK(f.owner(at(12)) == OriginId{201});
    CHECK(f.membership.known_count() == 2);
  }

  TEST_CASE(
      "who is listed only by another address is answered where it speaks from, and becomes a peer there") {
    ListedAddresses f;
    f.list({at(12)});
    const auto heard = f.answer_from(at(2), other, at(12));
    REQUIRE(heard);
    CHECK(heard->reply_wanted);
    CHECK(f.membership.find(other) == nullptr);  // nothing that we sent to 10.0.0.2 has been echoed
    f.now += seconds(1);
    CHECK(f.tick() == std::vector<Endpoint>{at(12)});  // nothing goes to 10.0.0.2 of our own accord
    CHECK(f.compose(at(12)).recipient == OriginId{});  // so that it is answered at once
    REQUIRE(f.answer_from(at(2), other, at(2)));
    REQUIRE(f.membership.find(other) != nullptr);
    CHECK(f.membership.find(other)->heartbeat == at(2));
    CHECK(f.membership.known_count() == 2);
    // From now on the other address is only looked at now and then.
    std::size_t greeted = 0;
    for (int i = 0; i < 200; ++i) {  // ten seconds
      f.now += milliseconds(50);
      for (const Endpoint& to : f.tick()) {
        greeted += to == at(12) ? 1 : 0;
        f.answer_from(at(2), other, to);
      }
    }
    CHECK(greeted >= 1);
    CHECK(greeted <= 3);
    CHECK(f.membership.known_count() == 2);
  }

  TEST_CASE("a peer's goodbye is one, though it echoes what went to its other address") {
    ListedAddresses f;
    f.list({at(1), at(12)});
    f.hear_own(at(1));
    f.meet(other, at(2));
    f.compose(at(2));
    const wire::Heartbeat ours = f.compose(at(12));
    wire::Heartbeat goodbye = f.from(other, &ours);
    goodbye.state = wire::NodeState::left;
    f.hear(at(2), goodbye);
    CHECK(f.state_of(other) == PeerState::left);
    CHECK(f.membership.known_count() == 1);
    CHECK_FALSE(f.membership.isolated());
  }

  TEST_CASE("only an answer counts: not a guessed clock, a late one, or one that is meant for another") {
    ListedAddresses f;
    f.list({at(1), at(12)});
    f.hear_own(at(1));
    f.meet(other, at(2));
    const wire::Heartbeat ours = f.compose(at(12));
    wire::Heartbeat guess = f.from(other, &ours);
    guess.echo_ns = ours.sent_ns + 1;
    f.hear(at(2), guess);
    wire::Heartbeat astray = f.from(other, &ours);
    astray.recipient = OriginId{999};
    f.hear(at(2), astray);
    f.now += seconds(11);
    f.hear(at(2), f.from(other, &ours));
    CHECK(f.owner(at(12)) == OriginId{});
    CHECK(f.membership.known_count() == 3);
  }

  TEST_CASE("an address that a node has spoken from is not given to another by an echo or by its word") {
    ListedAddresses f;
    f.list({at(1), at(2), at(3)});
    f.hear_own(at(1));
    f.meet(other, at(2));
    f.meet(OriginId{300}, at(3));
    f.pass(seconds(4));
    REQUIRE(f.state_of(OriginId{300}) == PeerState::dead);
    f.meet(other, at(2));
    const wire::Heartbeat ours = f.compose(at(3));
    f.hear(at(2), f.from(other, &ours));  // somebody has led our heartbeat there
    const wire::Heartbeat next = f.compose(at(2));
    wire::Heartbeat word = f.from(other, &next);
    word.own = {at(3)};
    f.hear(at(2), word);
    CHECK(f.owner(at(3)) == OriginId{300});
    CHECK(f.membership.known_count() == 3);
  }

  TEST_CASE("what the kernel says is this machine's counts as ours until somebody else is heard there") {
    ListedAddresses f;
    const Endpoint by_name{Address::v4(127, 0, 1, 1), 4291};
    f.list({by_name, at(11), at(2)}, {by_name, at(11)});
    CHECK(f.membership.known_count() == 2);
    f.hear(at(11), f.from(OriginId{300}));  // another node on this machine
    CHECK(f.membership.known_count() == 3);
    f.list({at(11), at(2)}, {});  // the address has moved to another machine
    CHECK(f.membership.known_count() == 3);
  }

  TEST_CASE("a peer is told which listed addresses of the other family are ours") {
    ListedAddresses f;
    const Endpoint v6{*Address::parse("fd00::1"), 4291};
    const Endpoint by_name{Address::v4(127, 0, 1, 1), 4291};
    f.list({at(1), at(11), v6, by_name}, {at(1), at(11), v6, by_name});
    f.hear_own(at(1));
    f.hear_own(v6);
    CHECK(f.compose(at(2)).own.empty());  // nobody there has proven its address
    f.meet(other, at(2));
    CHECK(f.compose(at(2)).own == std::vector<Endpoint>{v6});
    const Endpoint over_v6{*Address::parse("fd00::2"), 4291};
    f.meet(other, over_v6);
    CHECK(f.compose(over_v6).own == std::vector<Endpoint>{at(1), at(11)});
  }

  TEST_CASE("a peer's word tells whose an address is that cannot be reached from here") {
    ListedAddresses f;
    const Endpoint v6{*Address::parse("fd00::2"), 4291};
    const Endpoint loopback{Address::v4(127, 0, 1, 1), 4291};
    f.list({at(1), at(2), at(3), v6, loopback});
    f.hear_own(at(1));
    wire::Heartbeat stranger = f.from(other);
    stranger.own = {v6};
    f.hear(at(2), stranger);
    CHECK(f.owner(v6) == OriginId{});  // it has proven nothing yet
    const wire::Heartbeat ours = f.compose(at(2));
    wire::Heartbeat word = f.from(other, &ours);
    word.own = {v6, loopback, at(3), at(99)};
    f.hear(at(2), word);
    CHECK(f.owner(v6) == other);
    CHECK(f.owner(loopback) == OriginId{});
    CHECK(f.owner(at(3)) == OriginId{});  // an echo will tell
    CHECK(f.membership.addresses().find(at(99)) == nullptr);
    CHECK(f.membership.known_count() == 4);
  }

  TEST_CASE("two live nodes of one machine keep their addresses, one of each family") {
    ListedAddresses f;
    const Endpoint v6{*Address::parse("fd00::2"), 4291};
    const OriginId later{300};
    f.list({at(1), at(2), v6});
    REQUIRE_FALSE(f.hear_own(at(1)));
    f.meet(other, at(2));
    f.now += milliseconds(100);
    f.meet(later, v6);

    const wire::Heartbeat ours = f.compose(v6);
    wire::Heartbeat word = f.from(later, &ours);
    word.own = {at(2)};
    REQUIRE(f.hear(v6, word));

    CHECK(f.owner(at(2)) == other);
    CHECK(f.owner(v6) == later);
  }

  TEST_CASE("a node that is cut off stays missing beside an older one of its machine") {
    ListedAddresses f;
    const Endpoint v6{*Address::parse("fd00::2"), 4291};
    const OriginId older{300};
    f.list({at(1), at(2), v6});
    REQUIRE_FALSE(f.hear_own(at(1)));
    f.meet(older, v6);
    f.now += milliseconds(100);
    f.meet(other, at(2));
    f.pass(seconds(4));
    REQUIRE(f.state_of(other) == PeerState::dead);

    f.meet(older, v6);
    const wire::Heartbeat ours = f.compose(v6);
    wire::Heartbeat word = f.from(older, &ours);
    word.own = {at(2)};
    REQUIRE(f.hear(v6, word));

    CHECK(f.owner(at(2)) == other);
    CHECK(f.membership.known_count() == 3);
  }

  TEST_CASE("loopback and link-local addresses mean another machine there than here") {
    ListedAddresses f;
    const Endpoint v6{*Address::parse("fd00::2"), 4291};
    const std::vector<Endpoint> listed{{Address::v4(127, 0, 1, 1), 4291}, {*Address::parse("fe80::1"), 4291}};
    f.list(listed);
    for (const Endpoint& from : {at(2), v6}) {
      f.hear(from, f.from(other));
      const wire::Heartbeat ours = f.compose(from);
      wire::Heartbeat word = f.from(other, &ours);
      word.own = listed;
      f.hear(from, word);
    }
    for (const Endpoint& endpoint : listed) CHECK(f.owner(endpoint) == OriginId{});
  }
}

}  // namespace starling
