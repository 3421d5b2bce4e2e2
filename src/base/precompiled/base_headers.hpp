/// The headers that nearly all libraries read. src/meson.build precompiles them once.
#include <algorithm>
#include <array>
#include <charconv>
#include <chrono>
#include <deque>
#include <expected>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <vector>

#include "base/format.hpp"
#include "base/ids.hpp"
#include "base/result.hpp"
#include "base/time.hpp"
