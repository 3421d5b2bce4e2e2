#include "admin/json_values.hpp"

#include <algorithm>
#include <utility>

namespace starling::admin {

std::string_view JsonValues::next() {
  rest_.remove_prefix(std::min(rest_.find_first_not_of(between), rest_.size()));
  std::size_t end = 0;
  for (std::ptrdiff_t depth = 0; end < rest_.size();) {
    const char c = rest_[end];
    if (depth == 0 && between.contains(c)) break;
    if (c == '"')
      for (++end; end < rest_.size() && rest_[end] != '"';) end += rest_[end] == '\\' ? 2U : 1U;
    end = std::min(end + 1, rest_.size());
    if (c == '{' || c == '[') ++depth;
    if ((c == '}' || c == ']') && --depth == 0) break;
  }
  return std::exchange(rest_, rest_.substr(end)).substr(0, end);
}

}  // namespace starling::admin
