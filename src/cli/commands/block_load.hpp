/// `starling block load`: makes the networks of address lists the blocks of one author.
///
/// It reads and merges the lists, and then does what `override load --sync` does with such blocks.
#pragma once

#include <CLI/CLI.hpp>

namespace starling::cli {

void add_block_load(CLI::App& parent, int& exit_code);

}  // namespace starling::cli
