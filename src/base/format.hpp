/// fmt, with what differs between its versions. Include this where `fmt::format_to` or `fmt::vformat` is
/// used.
#pragma once

#include <fmt/format.h>

#if FMT_VERSION < 100000 && !defined(FMT_HEADER_ONLY)
// Later versions declare this themselves. Without it, `format_to` compiles most of fmt into each file.
extern template void fmt::detail::vformat_to(buffer<char>&, string_view, format_args, locale_ref);
#endif

namespace starling {

/// The text of a checked format string. fmt 9 has only the conversion, which fmt 12 deprecates.
template <class FormatString>
fmt::string_view format_text(const FormatString& format) {
#if FMT_VERSION >= 100000
  return format.get();
#else
  return format;
#endif
}

}  // namespace starling
