#include "yaml/manifests.hpp"

#include <doctest/doctest.h>

#include <string>
#include <string_view>

namespace starling {
namespace {

constexpr YamlBounds bounds{.bytes_max = 10'000, .values_max = 1'000};

struct Opened {
  explicit Opened(std::string_view text) {
    const auto documents = tree.read(text, bounds);
    REQUIRE(documents);
    result = unwrap_manifests(tree, *documents, text, bounds);
  }
  YamlTree tree;
  std::expected<Unwrapped, YamlError> result;
};

}  // namespace

TEST_SUITE("yaml.manifests") {
  TEST_CASE("what is no manifest stays, and other resources too") {
    const Opened plain("a: 1\n---\napiVersion: v1\nkind: Service\n---\nkind: x\n");
    REQUIRE(plain.result);
    REQUIRE(plain.result->documents.size() == 3);
    CHECK(manifest_kind(plain.result->documents[0].root).empty());
    CHECK(manifest_kind(plain.result->documents[1].root) == "Service");
    CHECK(manifest_kind(plain.result->documents[2].root).empty());
    CHECK(plain.result->documents[2].number == 2);
  }

  TEST_CASE("the texts of a ConfigMap are read with their places in the file") {
    const Opened map(
        "apiVersion: v1\nkind: ConfigMap\ndata:\n  one.yaml: |\n    domain: a\n    list:\n      - x\n"
        "  two.yaml: \"domain: b\\nlist: [y]\\n\"\n");
    REQUIRE(map.result);
    REQUIRE(map.result->documents.size() == 2);
    const YamlNode& one = map.result->documents[0].root;
    CHECK(one.find("domain")->place() == Place{.line = 5, .column = 13});
    CHECK(one.find("list")->items()[0].place() == Place{.line = 7, .column = 9});
    const YamlNode& two = map.result->documents[1].root;
    CHECK(two.find("domain")->text() == "b");
    CHECK(two.find("list")->place() == Place{.line = 8, .column = 13});
  }

  TEST_CASE("the items of a List are documents, and ConfigMaps among them are opened") {
    const Opened list(
        "apiVersion: v1\nkind: List\nitems:\n- {apiVersion: v1, kind: Service}\n"
        "- apiVersion: v1\n  kind: ConfigMap\n  data:\n    a.yaml: |\n      b: 1\n");
    REQUIRE(list.result);
    REQUIRE(list.result->documents.size() == 2);
    CHECK(list.result->documents[1].root.find("b")->place() == Place{.line = 9, .column = 10});
  }

  TEST_CASE("texts that are no configuration are skipped and said; invalid YAML is an error") {
    const Opened script(
        "apiVersion: v1\nkind: ConfigMap\ndata:\n  run.sh: \"[ -f x ] && y\"\n  note: hello\n");
    REQUIRE(script.result);
    CHECK(script.result->documents.empty());
    REQUIRE(script.result->skipped.size() == 2);
    CHECK(script.result->skipped[1].message.find("\"note\"") != std::string::npos);
    const Opened broken("apiVersion: v1\nkind: ConfigMap\ndata:\n  a.yaml: |\n    b: [\n");
    REQUIRE_FALSE(broken.result);
    CHECK(broken.result.error().place.line >= 5);
  }
}

}  // namespace starling
