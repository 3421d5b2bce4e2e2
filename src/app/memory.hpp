/// What the process tells the C library about memory.
#pragma once

#include <memory>

#include "io/loop.hpp"

namespace starling {

/// malloc gets large blocks from mmap, and the kernel zeroes them page by page on first use. By default glibc
/// raises the threshold for that when such blocks are freed. It would then take large tables from its heap
/// and zero them at once, which delays a request by about 1.4 ms for an index of 16 MB. So this fixes the
/// threshold.
void return_large_blocks();

/// Returns free memory to the system. Reading the rules takes much more than the rules, and the C library
/// would keep it, once for each thread that reads them. Takes some milliseconds.
void release_free_memory();

/// Deletes `old` in a thread, and returns free memory to the system.
void delete_in_background(Loop& loop, std::shared_ptr<const void> old);

}  // namespace starling
