#include "discovery/search_list.hpp"

#include <doctest/doctest.h>

#include <cstdlib>

namespace starling {
namespace {

using Names = std::vector<std::string>;

Names names_of(std::string_view resolv_conf, const std::string& name) {
  SearchList list;
  list.read(resolv_conf);
  return list.full_names(name);
}

}  // namespace

TEST_SUITE("discovery.search_list") {
  TEST_CASE("a pod's resolv.conf: the search domains in their order, the name as it is at last") {
    constexpr std::string_view pod =
        "search ns.svc.cluster.local svc.cluster.local cluster.local corp.example\n"
        "nameserver 10.96.0.10\noptions ndots:5\n";
    CHECK(names_of(pod, "peers") == Names{"peers.ns.svc.cluster.local.", "peers.svc.cluster.local.",
                                          "peers.cluster.local.", "peers.corp.example.", "peers."});
    CHECK(names_of(pod, "peers.ns.svc.cluster.local.") == Names{"peers.ns.svc.cluster.local."});
    CHECK(names_of(pod, "a.b.c.d.e.f").front() == "a.b.c.d.e.f.");  // five dots
    CHECK(names_of(pod, "a.b.c.d.e").back() == "a.b.c.d.e.");
  }

  TEST_CASE("a name with a dot is tried as it is first, unless ndots says otherwise") {
    CHECK(names_of("search one.test\n", "peers") == Names{"peers.one.test.", "peers."});
    CHECK(names_of("search one.test\n", "peers.two") == Names{"peers.two.", "peers.two.one.test."});
    CHECK(names_of("search one.test\noptions rotate ndots:0\n", "peers") ==
          Names{"peers.", "peers.one.test."});
    CHECK(names_of("options ndots:x\nsearch one.test\n", "peers") == Names{"peers.one.test.", "peers."});
  }

  TEST_CASE("of several lines the last one holds, comments and all else are passed over") {
    CHECK(names_of("search one.test\ndomain two.test three.test\n", "peers") ==
          Names{"peers.two.test.", "peers."});
    CHECK(names_of("domain two.test\r\n\tsearch  one.test.\t. \r\n# search no.test\n; search "
                   "no.test\nsearching no.test",
                   "peers") == Names{"peers.one.test.", "peers."});
    CHECK(names_of("search\n", "peers") == Names{"peers."});
    CHECK(names_of("", "peers") == Names{"peers."});
  }

  TEST_CASE("the list is bounded, and a name that would be too long is left out") {
    std::string many = "search";
    for (int i = 0; i < 100; ++i) many += " d" + std::to_string(i) + ".test";
    CHECK(names_of(many, "peers").size() == SearchList::domains_max + 1);
    CHECK(names_of("search " + std::string(250, 'd') + " one.test", "peers") ==
          Names{"peers.one.test.", "peers."});
  }

  TEST_CASE("LOCALDOMAIN and RES_OPTIONS come before the file") {
    setenv("LOCALDOMAIN", "three.test four.test", 1);
    setenv("RES_OPTIONS", "ndots:3", 1);
    const SearchList list = SearchList::of_system("/nonexistent/resolv.conf");
    unsetenv("LOCALDOMAIN");
    unsetenv("RES_OPTIONS");
    CHECK(list.full_names("a.b") == Names{"a.b.three.test.", "a.b.four.test.", "a.b."});
  }
}

}  // namespace starling
