/// Abseil's hash tables. Those of Debian 12 use `uintptr_t` without its header, which GCC 16 refuses.
#pragma once

#include <cstdint>

#include <absl/container/flat_hash_map.h>
#include <absl/container/flat_hash_set.h>
#include <absl/container/node_hash_map.h>
