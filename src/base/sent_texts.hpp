/// The parameters with which a request sends its own limit, as it has written them.
#pragma once

#include <string_view>

namespace starling {

struct SentTexts {
  std::string_view name;
  std::string_view limit;
  std::string_view admission = {};  ///< empty: the default
  std::string_view algorithm = {};
};

}  // namespace starling
