// The compiled part of fmt 9 and 10, of which distributions have no static library.
#include "base/format.hpp"

#ifndef FMT_HEADER_ONLY
// Weak, because a program that embeds a node may link a copy of its own.
#undef FMT_FUNC
#define FMT_FUNC __attribute__((weak))
#include <fmt/format-inl.h>

// The templates that other files use, but do not instantiate.
namespace fmt::detail {
template void vformat_to(buffer<char>&, string_view, format_args, locale_ref);
template thousands_sep_result<char> thousands_sep_impl<char>(locale_ref);
template char decimal_point_impl<char>(locale_ref);
template std::locale locale_ref::get<std::locale>() const;
template dragonbox::decimal_fp<float> dragonbox::to_decimal(float) noexcept;
template dragonbox::decimal_fp<double> dragonbox::to_decimal(double) noexcept;
}  // namespace fmt::detail
#endif
