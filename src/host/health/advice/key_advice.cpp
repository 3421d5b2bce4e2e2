#include "health/advice/key_advice.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <string>
#include <utility>

#include "config/key_file.hpp"
#include "health/advice/advice_texts.hpp"

namespace starling {
namespace {

class KeyAdviser {
 public:
  KeyAdviser(const NodeStatus& status, AdviceList& out)
      : status_(status), keys_(status.counts.keys), out_(out) {}

  void on_file();
  void on_plain();
  void on_old_keys();

 private:
  /// Names of the live peers that seal with `key`; without a key, of those that send plain packets.
  std::vector<std::string> users_of(std::optional<wire::KeyId> key) const {
    std::vector<std::string> names;
    for (const PeerView& peer : status_.peers)
      if (peer.state == "alive" && peer.key == key) names.push_back(peer.name);
    return names;
  }

  const NodeStatus& status_;
  const KeysView& keys_;
  AdviceList& out_;
};

void KeyAdviser::on_file() {
  if (!status_.keys.error.empty())
    out_.add(
        "key_file_refused",
        "The key file was refused and the old keys are in force ({}): {}. Fix the file; the node reloads it "
        "automatically.",
        to_text(keys_.ids, keys_.plain), status_.keys.error);
}

/// A key ring with `plain` is only a step of a migration: it does not protect the cluster yet.
void KeyAdviser::on_plain() {
  if (keys_.ids.empty() || keys_.plain == wire::PlainPackets::refused) return;
  if (keys_.plain == wire::PlainPackets::sent) {
    out_.add(
        "plain_sent",
        "Gossip is not encrypted yet, because `plain` is the first entry of {}. When every node has this key "
        "file, move the key above `plain` on every node.",
        status_.keys.file);
    return;
  }
  const std::vector<std::string> plain = users_of(std::nullopt);
  if (plain.empty())
    out_.add(
        "plain_accepted",
        "Packets that are not sealed (encrypted) are still accepted, but no peer sends them. When every node "
        "seals its packets, remove `plain` from {} on every node.",
        status_.keys.file);
  else
    out_.add(
        "plain_accepted",
        "Packets that are not sealed (encrypted) are still accepted, and {} peer(s) send them ({}). Move a "
        "key above `plain` in the key files of these peers, then remove `plain` on every node.",
        plain.size(), some_of(plain));
}

/// A note, because an old key in the ring is harmless unless it has leaked.
void KeyAdviser::on_old_keys() {
  if (keys_.ids.size() < 2) return;
  std::vector<std::string> unused;
  for (std::size_t i = keys_.plain == wire::PlainPackets::sent ? 0 : 1; i < keys_.ids.size(); ++i)
    if (users_of(keys_.ids[i]).empty()) unused.push_back(to_text(keys_.ids[i]));
  if (!unused.empty())
    out_.note("keys_unused",
              "No peer seals with key {}. If it is an old key, remove it from {} on every "
              "node. If it is a new key that every node has, move it above the others.",
              some_of(unused), status_.keys.file);
}

}  // namespace

void advise_on_keys(const NodeStatus& status, AdviceList& out) {
  if (!status.unused_key_file.empty())
    out.add("key_unused",
            "Gossip is not encrypted, although systemd has given this node a key file. Set "
            "STARLING_KEY_FILE={}, and restart the node.",
            status.unused_key_file);
  KeyAdviser adviser(status, out);
  adviser.on_file();
  adviser.on_plain();
  adviser.on_old_keys();
}

}  // namespace starling
