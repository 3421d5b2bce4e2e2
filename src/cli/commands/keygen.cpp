#include "cli/commands/keygen.hpp"

#include <fmt/format.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cstdio>
#include <memory>
#include <string>

#include "cli/client/asking.hpp"
#include "cli/terminal/standard_output.hpp"
#include "config/key_file.hpp"

namespace starling::cli {
namespace {

constexpr std::string_view how_to_store =
    "This key is secret and was printed on the screen. To write a key to a file that only you can read:\n"
    "  (umask 077; starling keygen > starling.keys)\n"
    "Give the same file to all nodes: starling node --key-file starling.keys\n";

int make_key() {
  const NewKey key;
  if (!put(key.line())) return exit_failed;
  struct stat found {};
  if (is_output_a_terminal())
    fmt::print(stderr, "{}", how_to_store);
  else if (fstat(STDOUT_FILENO, &found) == 0 && S_ISREG(found.st_mode) && (found.st_mode & S_IRWXO) != 0)
    fmt::print(stderr,
               "starling: all users of this machine can access the file with this key (mode {:04o}), and "
               "nodes refuse such a file; run `chmod o-rwx` on it\n",
               found.st_mode & 07777);
  return 0;
}

/// Prints one entry per line, in the order of the file. The node seals packets with the first entry.
int show_ids(const std::string& path) {
  const auto ring = read_key_file(path);
  if (!ring) {
    fmt::print(stderr, "starling: {}\n", ring.error());
    return exit_failed;
  }
  std::string out;
  if (ring->plain == wire::PlainPackets::sent) out += "plain\n";
  for (const wire::MasterKey& key : ring->keys) out += to_text(key.id()) + "\n";
  if (ring->plain == wire::PlainPackets::accepted) out += "plain\n";
  return put(out) ? 0 : exit_failed;
}

}  // namespace

void add_keygen(CLI::App& app, int& exit_code) {
  CLI::App* command = app.add_subcommand(
      "keygen", "Print a new key for --key-file; --ids FILE prints the ids of the keys in a file");
  const auto file = std::make_shared<std::string>();  // the callback outlives this function
  command
      ->add_option("--ids", *file,
                   "Create no key; print the ids of the keys in this file, as `starling status` and "
                   "`starling peers -o wide` show them")
      ->type_name("FILE");
  command->footer(
      "A key is 32 random bytes, printed as one line of base64. To create a key file:\n"
      "  (umask 077; starling keygen > starling.keys)\n"
      "All nodes need the same file. A node encrypts its packets with the first entry and accepts packets\n"
      "of all entries. The entry `plain` stands for packets that are not encrypted.\n"
      "To change the key without losing packets, do each step on all nodes before the next one: add the\n"
      "new key below the old one; move it above the old one; remove the old one. Nodes reload a changed\n"
      "file automatically.\n"
      "Exit codes: 0 done, 1 failed, 2 wrong usage.");
  command->callback([command, file, &exit_code] {
    exit_code = command->count("--ids") == 0 ? make_key() : show_ids(*file);
  });
}

}  // namespace starling::cli
