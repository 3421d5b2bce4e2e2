/// The `starling` executable. Tests do not link this file, they run the executable.
#include "app/node_process.hpp"
#include "cli/program.hpp"

int main(int argc, char** argv) {
  return starling::cli::run_program(argc, argv, starling::run_node);
}
