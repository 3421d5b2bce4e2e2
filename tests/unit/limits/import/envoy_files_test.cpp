/// Files of Envoy's rate limit service as people keep them: several of them, in ConfigMaps, with mistakes.
#include <doctest/doctest.h>

#include <string>
#include <string_view>
#include <vector>

#include "import/envoy.hpp"
#include "imported_rules.hpp"

namespace starling {
namespace {

std::string limit(std::string_view descriptor, int requests) {
  return fmt::format("  - {}\n    rate_limit: {{unit: minute, requests_per_unit: {}}}\n", descriptor,
                     requests);
}

Imported import_all(std::vector<ImportText> texts) {
  auto imported = import_rules(ImportFrom::envoy, texts);
  if (!imported) FAIL(imported.error().front().message);
  check_read_back(native_file(*imported, ImportFrom::envoy, "config"), imported->rules);
  return std::move(*imported);
}

std::vector<std::string> errors_of(const std::string& rate_limit) {
  return import_errors(ImportFrom::envoy,
                       "domain: a\ndescriptors:\n  - key: b\n    rate_limit: {" + rate_limit + "}\n");
}

Hits requests(const std::string& number) {
  const Imported imported = import_good(ImportFrom::envoy,
                                        "domain: a\ndescriptors:\n  - key: b\n    rate_limit: {unit: minute, "
                                        "requests_per_unit: " +
                                            number + "}\n");
  return imported.rules.rules.at(0).limits.at(0).requests;
}

}  // namespace

TEST_SUITE("import.envoy_files") {
  TEST_CASE("files of one domain are one tree: a default in one has its exception in the other") {
    const Imported imported =
        import_all({{"a.yaml", "domain: shop\ndescriptors:\n" + limit("key: user\n    value: jane", 100)},
                    {"b.yaml", "domain: shop\ndescriptors:\n" + limit("key: user", 5)}});
    REQUIRE(imported.rules.rules.size() == 1);
    CHECK(imported.rules.rules[0].limits == std::vector<Limit>{{5, 60}});
    CHECK(imported.rules.rules[0].overrides.at(0).limits == std::vector<Limit>{{100, 60}});
    REQUIRE(imported.notes.size() == 1);
    CHECK(imported.notes[0].place.file == 1);
    CHECK(native_file(imported, ImportFrom::envoy, "config").find("# b.yaml:3:3: note: the domain") !=
          std::string::npos);
  }

  TEST_CASE("each domain becomes a document, and names that two domains use are told apart") {
    const std::string named =
        "descriptors:\n  - key: user\n    rate_limit: {unit: minute, requests_per_unit: 1, name: x}\n";
    const Imported imported = import_all({{"a", "domain: one\n" + named}, {"b", "domain: two\n" + named}});
    REQUIRE(imported.rules.rules.size() == 2);
    CHECK(imported.rules.rules[0].name == "x");
    CHECK(imported.rules.rules[1].name == "two.x");
    CHECK(imported.rules.rules[1].domain == "two");
  }

  TEST_CASE("texts of a ConfigMap are read, and other resources beside it are skipped") {
    const Imported imported = import_good(
        ImportFrom::envoy,
        "apiVersion: v1\nkind: Service\n---\napiVersion: v1\nkind: ConfigMap\ndata:\n  a.yaml: |\n    "
        "domain: shop\n"
        "    descriptors:\n      - key: user\n        rate_limit: {unit: minute, requests_per_unit: 5}\n");
    CHECK(imported.rules.domain == "shop");
    CHECK(imported.rules.rules.size() == 1);
    check_lines(
        import_errors(ImportFrom::envoy, "apiVersion: v1\nkind: Service\n"),
        {"1:1 expected a `domain` and its `descriptors`, or a ConfigMap with them, found a Kubernetes "
         "resource of the kind \"Service\""});
  }

  TEST_CASE("what the reference service refuses to load is refused") {
    check_lines(errors_of("unit: minute, request_per_unit: 5"),
                {"4:32 rate_limit: unknown key \"request_per_unit\""});
    check_lines(errors_of("unlimited: true, unit: minute"), {"4:41 rate_limit: expected either a `unit`"});
    check_lines(import_errors(ImportFrom::envoy, "domain: a\ndescriptors:\n  - {key: b, Value: c}\n"),
                {"3:14 descriptor: unknown key \"Value\""});
  }

  TEST_CASE("numbers are those of YAML 1.1") {
    CHECK(requests("100") == 100);
    CHECK(requests("10_000") == 10'000);
    CHECK(requests("0100") == 64);
    CHECK(requests("0x10") == 16);
    CHECK(requests("0b101") == 5);
    CHECK(requests("1e3") == 1000);
    CHECK(requests("089") == 89);
    CHECK(requests("\"0100\"") == 100);
    check_lines(errors_of("unit: minute, requests_per_unit: 1.5"),
                {"4:51 requests_per_unit: expected a whole"});
  }

  TEST_CASE("a long list of tenants becomes one rule with overrides") {
    std::string text = "domain: big\ndescriptors:\n";
    constexpr int tenants = 3'000;
    for (int i = 0; i < tenants; ++i)
      text += fmt::format(
          "  - {{key: tenant, value: t{}, rate_limit: {{unit: minute, requests_per_unit: {}}}}}\n", i, i + 1);
    const Imported imported = import_good(ImportFrom::envoy, text);
    REQUIRE(imported.rules.rules.size() == 1);
    CHECK(imported.rules.rules[0].unlimited);
    REQUIRE(imported.rules.rules[0].overrides.size() == tenants);
    CHECK(imported.rules.rules[0].overrides[7].limits == std::vector<Limit>{{8, 60}});
  }

  TEST_CASE("a domain without limits stays, for the limits that requests bring") {
    const std::vector<ImportText> texts{{"a.yaml", "domain: a\ndescriptors:\n" + limit("key: user", 5)},
                                        {"b.yaml", "domain: b\ndescriptors: [{key: user}]\n"}};
    const std::string written =
        native_file(import_rules(ImportFrom::envoy, texts).value(), ImportFrom::envoy, "config");
    CHECK(parse_config(written, "f").value().rules.empty_domains == std::vector<std::string>{"b"});
  }
}

}  // namespace starling
