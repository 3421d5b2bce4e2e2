#include "cli/views/usage_view.hpp"

#include <doctest/doctest.h>

namespace starling::cli {

namespace {

struct WrittenUsage {
  std::string text;
  std::vector<std::string> warnings;
  int rounds_count = 0;
};

WrittenUsage written_usage(const Json& pages, const char* format,
                           std::size_t bytes_max = UsageRows::default_bytes_max) {
  WrittenUsage written;
  PieceWriter out([&](std::string_view piece) { return !written.text.append(piece).empty(); });
  UsageView view(format, out, bytes_max);
  for (bool has_more = true; has_more; ++written.rounds_count) {
    for (const Json& page : pages) view.add(page);
    has_more = view.write();
  }
  REQUIRE(out.flush());
  written.warnings = view.warnings();
  return written;
}

}  // namespace

TEST_SUITE("cli.usage_view") {
  TEST_CASE("a name stays text in a spreadsheet") {
    CHECK(csv_text_cell("user=a-b@c") == R"("user=a-b@c")");
    for (const std::string start : {"=", "+", "-", "@"})
      CHECK(csv_text_cell(start + "1") == "\"'" + start + "1\"");
    CHECK(csv_text_cell(" =1") == R"(" '=1")");
    CHECK(csv_text_cell("user=a;=1;\"+2") == R"("user=a;'=1;""'+2")");
    CHECK(csv_text_cell("a\",=1\n=2\t=3") == R"("a"",=1\n=2\t=3")");
    CHECK(csv_text_cell("a\r\x1b[2J").find_first_of("\r\x1b") == std::string::npos);
  }

  TEST_CASE("pages become one sorted list, which is incomplete if one of them is") {
    const Json pages =
        Json::parse(R"([{"complete": false, "incomplete": [{"code": "gave_way", "text": "why"}],
        "rows": [{"rule": "r", "principal": "user=b", "amount": "0.5", "corrected": -1}]},
        {"complete": true, "rows": [{"rule": "r", "principal": null, "key": "0f"}]}])");
    const std::string out = written_usage(pages, "csv").text;
    CHECK(out.substr(out.find('\n') + 1) == "\"r\",,0f,,,,,,,,,,,,\n\"r\",\"user=b\",,,,,,0.5,,,,-1,,,\n");
    const Json document = Json::parse(written_usage(pages, "json").text);
    CHECK(document["complete"] == false);
    CHECK(document["unnamed"] == 1);
    CHECK(document["rows"].size() == 2);
    CHECK(written_usage(pages, "table").text.ends_with("the list is incomplete\n"));
    CHECK(written_usage(pages, "table").warnings.at(0) == "the list is incomplete: why");
  }

  TEST_CASE("a list that does not fit is written in several rounds, with the same text") {
    Json rows = Json::array();
    for (int i = 0; i < 300; ++i)
      rows.push_back({{"rule", "r"},
                      {"principal", (i % 9 == 0 ? "a\nb" : "c") + std::to_string(i * 37 % 101)},
                      {"key", std::to_string(i)},
                      {"used", i}});
    const Json pages = Json::array({{{"complete", true}, {"rows", rows}}});
    for (const char* format : {"table", "wide", "json", "yaml", "csv"}) {
      const WrittenUsage in_rounds = written_usage(pages, format, 5000);
      CHECK(in_rounds.rounds_count > 3);
      CHECK(in_rounds.text == written_usage(pages, format).text);
    }
    const Json listed = Json::parse(written_usage(pages, "json").text)["rows"];
    CHECK(std::is_permutation(listed.begin(), listed.end(), rows.begin(), rows.end()));
  }
}

}  // namespace starling::cli
