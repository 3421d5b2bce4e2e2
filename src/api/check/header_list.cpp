#include "check/header_list.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>

#include "base/fingerprint.hpp"
#include "base/shown_text.hpp"
#include "base/trimmed.hpp"

namespace starling::check {

std::string_view from_the_right(std::span<const http::Header> headers, std::string_view name,
                                std::size_t number) {
  for (std::size_t line = headers.size(); line-- > 0;) {
    if (!http::equals_ignoring_case(headers[line].name, name)) continue;
    for (std::string_view rest = headers[line].value; !rest.empty();) {
      const std::size_t comma = rest.rfind(',');
      const bool last = comma == std::string_view::npos;
      const std::string_view element = trimmed(last ? rest : rest.substr(comma + 1));
      rest = last ? std::string_view() : rest.substr(0, comma);
      if (!element.empty() && --number == 0) return element;
    }
  }
  return {};
}

std::expected<std::string_view, std::string> only_value(std::span<const http::Header> headers,
                                                        std::span<const std::string_view> names,
                                                        bool are_hidden) {
  const http::Header* found = nullptr;
  for (const http::Header& header : headers) {
    const auto is_it = [&](std::string_view name) { return http::equals_ignoring_case(header.name, name); };
    if (header.value.empty() || !std::any_of(names.begin(), names.end(), is_it)) continue;
    if (found != nullptr && found->value != header.value) {
      if (!are_hidden) return std::unexpected(contradiction(*found, header));
      return std::unexpected(
          contradiction({.name = found->name, .value = Fingerprint::of(found->value).text()},
                        {.name = header.name, .value = Fingerprint::of(header.value).text()}));
    }
    found = &header;
  }
  return found == nullptr ? std::string_view() : found->value;
}

std::optional<std::string_view> after_scheme(std::string_view value, std::string_view scheme) {
  // Servers accept any case and several spaces, so these must not make another caller of one key.
  if (value.size() > scheme.size() && value[scheme.size()] != ' ' && value[scheme.size()] != '\t')
    return std::nullopt;
  if (!http::equals_ignoring_case(value.substr(0, scheme.size()), scheme)) return std::nullopt;
  return trimmed(value.substr(scheme.size()));
}

std::expected<std::string_view, std::string> bearer_token(std::span<const http::Header> headers,
                                                          bool is_hidden) {
  constexpr std::array<std::string_view, 1> names{"authorization"};
  auto value = only_value(headers, names, is_hidden);
  if (!value) return value;
  return after_scheme(*value, "bearer").value_or(std::string_view());
}

std::string contradiction(const http::Header& one, const http::Header& other) {
  return fmt::format(
      "expected headers that agree, found {}: {} and {}: {}; configure the gateway to remove such headers "
      "from clients",
      shown(one.name), in_quotes(one.value), shown(other.name), in_quotes(other.value));
}

}  // namespace starling::check
