#include "cli/commands/counters.hpp"

#include <fmt/format.h>

#include <memory>
#include <string>
#include <vector>

#include "cli/client/asking.hpp"
#include "cli/client/caller_words.hpp"
#include "cli/client/whoami.hpp"
#include "cli/views/counters_view.hpp"
#include "http/query.hpp"

namespace starling::cli {
namespace {

/// The flags of one command. The callback of the command owns them.
struct CountersCall {
  Asking asking;
  std::string rule;
  std::string used = "0";
  std::string per;
  std::string as = whoami();
  std::vector<std::string> caller;
};
using Call = std::shared_ptr<CountersCall>;

void add_caller(CLI::App* command, const Call& call) {
  command->add_option("caller", call->caller, "What the caller's requests have, such as user=alice")
      ->type_name("KEY=VALUE")
      ->required()
      ->check(expecting_entry());
}

std::string counters_target(const CountersCall& call) {
  std::string target = "/v1/counters";
  for (const std::string& entry : split_caller(call.asking, call.rule, call.caller)) {
    const std::size_t equals = entry.find('=');
    http::append_query_parameter(target, entry.substr(0, equals), entry.substr(equals + 1));
  }
  return target;
}

int set_used(const CountersCall& call) {
  Json body = {{"rule", call.rule}, {"used", call.used}, {"set_by", call.as}};
  if (!call.per.empty()) body["per"] = call.per;
  for (const std::string& entry : split_caller(call.asking, call.rule, call.caller)) {
    const std::size_t equals = entry.find('=');
    body["match"][entry.substr(0, equals)] = entry.substr(equals + 1);
  }
  const auto answer = tell(call.asking, "PUT", "/v1/counters", body);
  if (!answer) return complain(answer.error());
  return show(call.asking, *answer,
              [&](const Json& document) { return render_counters(document, call.asking.paint()); });
}

/// `set` and `reset`, which sets to 0.
void add_change(CLI::App* parent, int& exit_code, bool is_reset) {
  const auto call = std::make_shared<CountersCall>();
  CLI::App* command = parent->add_subcommand(
      is_reset ? "reset" : "set",
      is_reset ? "Reset a caller's counts in the current windows of a rule, and end its calls"
               : "Set what a caller has used in the current windows of a rule");
  add_change_options(*command, call->asking);
  command->add_option("--rule", call->rule, "Name of the rule")->type_name("NAME")->required();
  if (!is_reset)
    command->add_option("--used", call->used, "The new count, in the unit of the rule, such as 1500 or 12.50")
        ->type_name("AMOUNT")
        ->required();
  command
      ->add_option("--per", call->per,
                   is_reset ? "Only the limit with this window, such as 1h or month; at_once: only the calls"
                            : "Only the limit with this window, such as 1h or month")
      ->type_name("WINDOW");
  command->add_option("--as", call->as, "Your name, shown with the change [default: $USER@HOSTNAME]")
      ->type_name("NAME");
  add_caller(command, call);
  command->callback([call, &exit_code] { exit_code = set_used(*call); });
}

}  // namespace

void add_counters(CLI::App& app, int& exit_code) {
  CLI::App* parent =
      app.add_subcommand("counters", "What a caller has used, by node and window: show, set, reset, changes");
  parent->require_subcommand(1);

  const auto showing = std::make_shared<CountersCall>();
  CLI::App* show_command =
      parent->add_subcommand("show", "Show what a caller's next request gets, and what it has used");
  add_asking(*show_command, showing->asking, AsksFor::watching);
  add_caller(show_command, showing);
  show_command->callback([showing, &exit_code] {
    exit_code = run(showing->asking, counters_target(*showing), [showing](const Json& document) {
      return render_counters(document, showing->asking.paint());
    });
  });

  add_change(parent, exit_code, false);
  add_change(parent, exit_code, true);

  const auto listing = std::make_shared<CountersCall>();
  CLI::App* list_command =
      parent->add_subcommand("changes", "Show which counts were set by hand, by whom and when");
  add_asking(*list_command, listing->asking, AsksFor::watching);
  list_command->callback([listing, &exit_code] {
    exit_code = run(listing->asking, "/v1/corrections", [listing](const Json& document) {
      return render_corrections(document, listing->asking.paint());
    });
  });
}

}  // namespace starling::cli
