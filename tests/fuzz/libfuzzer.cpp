// The entry point of libFuzzer, for a program with one target.
#include "target.hpp"

// NOLINTNEXTLINE(readability-identifier-naming): libFuzzer calls this name
extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t bytes_count) {
  return starling::fuzz::Target::all().begin()->second(data, bytes_count);
}
