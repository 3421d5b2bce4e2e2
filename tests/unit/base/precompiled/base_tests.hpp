/// The headers that the small test programs have in common. tests/unit/meson.build precompiles them once.
#include <doctest/doctest.h>

#include "base/precompiled/base_headers.hpp"
