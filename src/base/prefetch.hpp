/// Loads memory into the cache before it is needed, so that the misses of several lookups overlap.
#pragma once

namespace starling {

inline void prefetch_at(const void* address) {
  __builtin_prefetch(address, 1);
  // Without this, g++ takes a function that only prefetches for one without effect, and removes its calls.
  asm volatile("");
}

}  // namespace starling
