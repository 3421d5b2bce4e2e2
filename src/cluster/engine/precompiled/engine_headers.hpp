/// The headers that all users of the engine read. src/meson.build precompiles them once.
#include "base/format.hpp"
#include "engine/engine.hpp"
#include "engine/engine_admin.hpp"
