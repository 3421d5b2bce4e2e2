#include "cli/commands/fingerprint.hpp"

#include <iostream>
#include <memory>
#include <string>

#include "base/fingerprint.hpp"
#include "cli/client/asking.hpp"
#include "cli/terminal/standard_output.hpp"

namespace starling::cli {
namespace {

bool put_fingerprint(std::string_view secret) {
  return put(Fingerprint::of(secret).text() + "\n");
}

int put_fingerprints_of_input() {
  bool any = false;
  for (std::string line; std::getline(std::cin, line); any = true) {
    if (line.ends_with('\r')) line.pop_back();
    if (!put_fingerprint(line)) return exit_failed;
  }
  return any ? 0 : complain("expected a secret as an argument or as a line of standard input, found none");
}

}  // namespace

void add_fingerprint(CLI::App& app, int& exit_code) {
  CLI::App* command =
      app.add_subcommand("fingerprint", "Show the fingerprint that stands for an API key or another secret");
  const auto secret = std::make_shared<std::string>();  // the callback outlives this function
  const CLI::Option* given =
      command
          ->add_option("secret", *secret,
                       "The whole value, as the gateway sends it [default: each line of standard input]")
          ->type_name("VALUE");
  command->callback([secret, given, &exit_code] {
    if (given->count() == 0)
      exit_code = put_fingerprints_of_input();
    else
      exit_code = put_fingerprint(*secret) ? 0 : exit_failed;
  });
}

}  // namespace starling::cli
