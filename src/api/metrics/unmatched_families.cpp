#include <cstdint>

#include "metrics/families.hpp"

namespace starling::metrics {

void add_unmatched(const Snapshot& snapshot, FamilyList& out) {
  out.counter(
      "starling_unmatched_requests_total",
      "Requests that no rule applied to, so nothing limited them. domain: no rule is for the domain; keys: "
      "the request lacks a key of every rule; values: rules use these keys, but with other values.");
  for (std::size_t i = 0; i < unmatched_reason_names.size(); ++i)
    out.add({{"reason", unmatched_reason_names[i]}}, snapshot.node.unmatched[i]);

  std::uint64_t forwarded_ignored = 0;
  for (const FrontEndStatus& front_end : snapshot.front_ends)
    forwarded_ignored += front_end.forwarded_ignored;
  out.counter("starling_forwarded_ignored_total",
              "Checks with an X-Forwarded-For header while --trusted-hops is 0: client_ip is the address of "
              "the proxy.",
              static_cast<double>(forwarded_ignored));
}

}  // namespace starling::metrics
