/// The status page that is built into the binary. `page/embed.py` generates the definition at build time.
#pragma once

#include <string_view>

namespace starling::admin {

struct EmbeddedPage {
  std::string_view html;
  std::string_view etag;    ///< with the quotes
  std::string_view policy;  ///< Content-Security-Policy
};

extern const EmbeddedPage embedded_page;

}  // namespace starling::admin
