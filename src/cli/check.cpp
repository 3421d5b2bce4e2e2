#include "cli/check.hpp"

#include <fmt/format.h>

#include <memory>
#include <string>
#include <vector>

#include "cli/asking.hpp"
#include "cli/check_view.hpp"
#include "http/query.hpp"

namespace starling::cli {
namespace {

struct Check {
  Asking asking;
  std::string domain;
  std::string hits = "1";
  std::vector<std::string> entries;
};

/// `target` with the domain and the entries of the request as query parameters.
std::string about(const Check& check, std::string target) {
  if (!check.domain.empty()) http::append_query_parameter(target, "domain", check.domain);
  for (const std::string& entry : check.entries) {
    const std::size_t equals = entry.find('=');
    http::append_query_parameter(target, entry.substr(0, equals), entry.substr(equals + 1));
  }
  return target;
}

/// Sends the check first, so that the counters that `-o wide` shows include this request.
tl::expected<Json, std::string> get(const Check& check) {
  const Hits hits = http::parse_hits(check.hits).value_or(1);
  std::string target = "/v1/check";
  http::append_query_parameter(target, "explain", "1");
  http::append_query_parameter(target, "hits", std::to_string(hits));
  auto document = ask(check.asking, about(check, target));
  if (document && !member_of(*document, "allowed").is_boolean())
    return tl::unexpected(
        fmt::format("{} answered without a verdict; is it the admin port of a node?", check.asking.server));
  if (document && hits > 0 && document->contains("not_counted"))
    warn("the request was not counted: " + text_of(*document, "not_counted"));
  if (!document || !check.asking.wide()) return document;
  auto counters = ask(check.asking, about(check, "/v1/counters"));
  if (!counters) return counters;
  auto peers = ask(check.asking, "/v1/peers");
  if (!peers) return peers;
  (*document)["shares"] = shares_of(*counters, *peers);
  return document;
}

}  // namespace

void add_check(CLI::App& app, int& exit_code) {
  CLI::App* command = app.add_subcommand("check",
                                         "Check whether a node allows a request, and count it; exit 3 if "
                                         "denied; -o wide adds the hits per node");
  const auto check = std::make_shared<Check>();  // the callback outlives this function
  add_change_options(*command, check->asking);
  command
      ->add_option("--hits", check->hits,
                   "Hits to count for the request; 0 checks without counting [default: 1]")
      ->type_name("N")
      ->check(expecting([](const std::string& text) {
        return http::parse_hits(text) ? std::string()
                                      : fmt::format("expected a whole number from 0 to {}, found \"{}\"",
                                                    http::query_hits_max, printable(text));
      }));
  command->add_option("--domain", check->domain, "Domain of the rules [default: the node's domain]")
      ->type_name("NAME");
  command
      ->add_option("entries", check->entries,
                   "Keys and values that describe the request, such as principal=alice")
      ->type_name("KEY=VALUE")
      ->required()
      ->check(expecting_entry());
  command->callback([check, &exit_code] {
    exit_code = run(
        check->asking, [check] { return get(*check); },
        [check](const Json& document) {
          return render_check(document, check->asking.wide(), check->asking.paint());
        },
        [](const Json& document) { return flag_of(document, "allowed") ? 0 : exit_denied; });
  });
}

}  // namespace starling::cli
