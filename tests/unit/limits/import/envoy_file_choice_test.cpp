// Which files of a directory of envoyproxy/ratelimit are read.
#include <doctest/doctest.h>

#include "import/envoy_files.hpp"

namespace starling {
namespace {

std::string limit_on(const std::string& key, const std::string& domain = "shop") {
  return "domain: " + domain + "\ndescriptors: [{key: " + key +
         ", rate_limit: {unit: hour, requests_per_unit: 5}}]\n";
}

bool is_yaml_at_top(const std::string& file) {
  return file.ends_with(".yaml") && file.find('/') == std::string::npos;
}

/// The files that are read, and in brackets the others. "!" marks one that may have limits.
std::string chosen_of(std::vector<ImportText> texts,
                      const EnvoyFileChoice& choice = {is_yaml_at_top, false}) {
  std::string skipped;
  for (const SkippedFile& each : choice.choose(texts))
    skipped += "(" + each.file + (each.has_limits ? "!)" : ")");
  std::string read;
  for (const ImportText& text : texts) read += text.file + " ";
  return read + skipped;
}

TEST_SUITE("import.envoy_file_choice") {
  TEST_CASE("notes, backups and copies are left out, but a configuration with a mistake is not") {
    const ImportText plain{"a.yaml", limit_on("user")};
    CHECK(chosen_of({plain, {"README.md", "The domain: see a.yaml"}}) == "a.yaml (README.md)");
    CHECK(chosen_of({{"a.yaml.bak", limit_on("user")}, plain}) == "a.yaml (a.yaml.bak)");
    CHECK(chosen_of({plain, {"sub/a.yaml", limit_on("user")}}) == "a.yaml (sub/a.yaml!)");
    CHECK(chosen_of({plain, {"b", limit_on("user", "other")}}) == "a.yaml b ");
    CHECK(chosen_of({plain, {"b", "domain: [oops"}}) == "a.yaml b ");
    CHECK(chosen_of({plain, {"emptied", ""}, {".keep", ""}}) == "a.yaml (emptied!)(.keep)");
  }

  TEST_CASE("a second file of a domain is read only if domains are merged, and if it repeats no entry") {
    const std::vector<ImportText> texts{
        {"a.yaml", limit_on("user")}, {"b", limit_on("path")}, {"c", limit_on("user")}};
    CHECK(chosen_of(texts) == "a.yaml (b!)(c!)");
    CHECK(chosen_of(texts, {is_yaml_at_top, true}) == "a.yaml b (c!)");
  }

  TEST_CASE("no copy takes the place of a file in force") {
    EnvoyFileChoice choice(is_yaml_at_top, false);
    choice.on_accepted({{"z", limit_on("user")}});
    CHECK(chosen_of({{"copy", limit_on("user")}, {"z", limit_on("user")}}, choice) == "z (copy!)");
  }
}

}  // namespace
}  // namespace starling
