/// Reads files with mistakes or malicious content: there must always be a result, within the bounds.
#include "yaml/yaml_tree.hpp"

#include <doctest/doctest.h>
#include <fmt/format.h>

#include <string>
#include <string_view>

namespace starling {
namespace {

std::string repeated(std::string_view text, std::size_t count) {
  std::string out;
  for (std::size_t i = 0; i < count; ++i) out += text;
  return out;
}

constexpr YamlBounds small{.bytes_max = 2'000'000, .values_max = 100'000};

/// "3:5 message" of the error, or of the first fault.
std::string refusal(std::string_view text) {
  YamlTree tree;
  const auto documents = tree.read(text, small);
  REQUIRE((!documents || !tree.faults().empty()));
  const YamlError& error = documents ? tree.faults().front() : documents.error();
  return fmt::format("{}:{} {}", error.place.line, error.place.column, error.message);
}

}  // namespace

TEST_SUITE("yaml.yaml_tree") {
  TEST_CASE("places are those of the text, from 1") {
    YamlTree tree;
    const auto documents = tree.read("a: 1\nb:\n  - x\n  - {c: y}\n---\nd: 2\n", small);
    REQUIRE(documents);
    REQUIRE(documents->size() == 2);
    const YamlNode* list = documents->front().find("b");
    REQUIRE(list != nullptr);
    CHECK(list->items()[1].find("c")->place() == Place{.line = 4, .column = 9});
    CHECK(documents->front().entries()[1].place() == Place{.line = 2, .column = 1});
    CHECK(documents->back().find("d")->place() == Place{.line = 6, .column = 4});
    CHECK(documents->front().find("z") == nullptr);
    CHECK_FALSE(list->items()[0].is_quoted());
  }

  TEST_CASE("a text within a text has the places of the outer one") {
    YamlTree tree;
    const auto below = tree.read("a: 1\n", small, {.before = {.line = 5, .column = 2, .file = 3}});
    REQUIRE(below);
    CHECK(below->front().find("a")->place() == Place{.line = 6, .column = 6, .file = 3});
    const Place quoted{.line = 7, .column = 9};
    const auto inside = tree.read("\n\na: 1\n", small, {.before = quoted, .is_place = true});
    REQUIRE(inside);
    CHECK(inside->front().find("a")->place() == quoted);
  }

  TEST_CASE("aliases are the same value, and merge keys add only missing keys") {
    YamlTree tree;
    const auto documents = tree.read(
        "base: &b {x: 1, y: 2}\nother: &o {y: 3, z: 4}\nmap: {<<: [*b, *o], x: 9}\nlist: [*b]\n", small);
    REQUIRE(documents);
    const YamlNode* map = documents->front().find("map");
    REQUIRE(map->entries().size() == 3);
    CHECK(map->find("x")->text() == "9");
    CHECK(map->find("y")->text() == "2");
    CHECK(map->find("z")->text() == "4");
    CHECK(documents->front().find("list")->items()[0].find("y")->text() == "2");
  }

  TEST_CASE("empty documents are left out, and a stray character does not make documents without end") {
    YamlTree tree;
    CHECK(tree.read("", small)->empty());
    CHECK(tree.read("# nothing\n---\n---\n", small)->empty());
    for (const std::string_view stray : {",", "a\n,", "- a,\n,", "a: ,\n", "a: 1\n]", "rules: [],\n"}) {
      CAPTURE(stray);
      const auto documents = tree.read(stray, small);
      if (documents) CHECK(documents->size() <= 1);
    }
  }

  TEST_CASE("invalid YAML, keys that are no texts and keys that are there twice have their place") {
    CHECK(refusal("a: [1,\nb: }").starts_with("2:"));
    CHECK(refusal("a: 1\nb: 2\na: 3\n").starts_with("3:1 duplicate key \"a\""));
    CHECK(refusal("[1]: 2").find("expected a text as key") != std::string::npos);
    CHECK(refusal("a: &x [*x]").find("inside the value") != std::string::npos);
    CHECK(refusal("<<: 1").find("expected a map to merge") != std::string::npos);
    CHECK(refusal("a: *b").starts_with("1:"));
    std::string many = "x0: 1\n";
    for (int i = 1; i < 100; ++i) many += fmt::format("x{}: 1\n", i);
    CHECK(refusal(many + "x50: 2\n").starts_with("101:1 duplicate key \"x50\""));
  }

  TEST_CASE("texts that expand without limit are refused at a bound") {
    std::string aliases = "a0: &a0 [x,x,x,x,x,x,x,x,x,x]\n";
    for (int i = 1; i < 12; ++i)
      aliases += fmt::format("a{0}: &a{0} [*a{1},*a{1},*a{1},*a{1},*a{1},*a{1},*a{1},*a{1}]\n", i, i - 1);
    CHECK(refusal(aliases).find("at most 100000 values") != std::string::npos);
    CHECK(refusal(repeated("[", 100'000)).find("levels") != std::string::npos);
    CHECK(refusal(repeated("{a: ", 100'000)).find("levels") != std::string::npos);
    CHECK(refusal(repeated("- ", 100'000)).find("levels") != std::string::npos);
    CHECK(refusal(repeated("- a\n", 110'000)).find("values") != std::string::npos);
    CHECK(refusal(repeated("---\na\n", 2'000)).find("documents") != std::string::npos);
    CHECK(refusal(std::string(small.bytes_max + 1, ' ')).find("bytes") != std::string::npos);
  }

  TEST_CASE("a list at the top that is too long stops the parser before it reads the rest") {
    YamlTree tree;
    YamlBounds bounds = small;
    bounds.outer_items_max = 2;
    bounds.outer_items_message = "too many";
    CHECK(tree.read("a: [[1, 2, 3], 2]\nb: {c: [1, 2, 3]}\n", bounds));
    const auto refused = tree.read("a:\n- 1\n- 2\n- 3\n- [invalid", bounds);
    REQUIRE_FALSE(refused);
    CHECK(refused.error().message == "too many");
    CHECK(refused.error().place == Place{.line = 4, .column = 3});
  }
}

}  // namespace starling
