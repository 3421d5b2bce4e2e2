/// Makes text from files and from the network valid as the value of a Prometheus label.
///
/// Prometheus rejects a whole page if one label is not UTF-8, and some parsers end the page at a NUL. So each
/// NUL and each byte that is not UTF-8 becomes U+FFFD. The page writer escapes backslashes, quotes and line
/// ends.
#pragma once

#include <string>
#include <string_view>

namespace starling::metrics {

std::string label_text(std::string_view text);

}  // namespace starling::metrics
