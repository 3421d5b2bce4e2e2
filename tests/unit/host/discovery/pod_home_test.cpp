#include "discovery/pod_home.hpp"

#include <doctest/doctest.h>

namespace starling {
namespace {

std::optional<PodHome> home_of(std::string_view host,
                               std::string_view domains = "prod.svc.cluster.local svc.cluster.local") {
  SearchList search;
  search.set_domains(domains);
  return pod_home(parse_neighborhood(host, 4291).value_or(std::vector<Neighbor>{}), search);
}

}  // namespace

TEST_SUITE("discovery.pod_home") {
  TEST_CASE("all spellings of a Service of the pod's namespace are the same") {
    for (const std::string_view host : {"peers", "Peers:4291", "peers.prod", "peers.prod.svc",
                                        "peers.prod.svc.cluster.local", "peers.prod.svc.cluster.local."})
      CHECK(home_of(host) == PodHome{.name_space = "prod", .service = "peers"});
  }

  TEST_CASE("other names and addresses are noted") {
    for (const std::string_view host :
         {"eu.example.com,peers", "peers,10.0.0.1", "peers,peers.staging", "peers,more"})
      CHECK(home_of(host) == PodHome{.name_space = "prod", .service = "peers", .lists_others = true});
    CHECK(home_of("peers.production") == PodHome{.name_space = "prod", .service = "", .lists_others = true});
  }

  TEST_CASE("a machine, and a pod without a neighborhood, have none") {
    for (const std::string_view domains : {"", ".", "lan", "example.com", "svc.cluster.local"})
      CHECK_FALSE(home_of("peers", domains));
    CHECK_FALSE(home_of(""));
  }
}

}  // namespace starling
