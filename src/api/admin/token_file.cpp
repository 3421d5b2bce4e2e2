#include "admin/token_file.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "base/shown_text.hpp"
#include "config/secret_file.hpp"

namespace starling::admin {

std::expected<std::string, std::string> read_token_file(const std::string& path) {
  // More bytes for a byte order mark and a few blanks and line ends.
  const auto read = read_secret_file(
      path, {.expected = "a file with one line", .bytes_max = token_bytes_max + 64, .mode_hint = {}});
  if (!read) return std::unexpected(read.error());
  std::string_view text = read->view();
  if (text.starts_with("\xEF\xBB\xBF")) text.remove_prefix(3);  // as Windows writes it
  const bool is_utf16 = text.starts_with("\xFF\xFE") || text.starts_with("\xFE\xFF");
  const auto is_blank = [](char c) { return c == ' ' || c == '\t' || c == '\r' || c == '\n'; };
  while (!text.empty() && is_blank(text.front())) text.remove_prefix(1);
  while (!text.empty() && is_blank(text.back())) text.remove_suffix(1);
  const bool clean = std::all_of(text.begin(), text.end(), [](char c) { return c > ' ' && c <= '~'; });
  if (text.size() < token_bytes_min || text.size() > token_bytes_max || !clean)
    return std::unexpected(
        fmt::format("{}: expected one line of {} to {} printable ASCII characters without spaces, "
                    "found {}; create one with `openssl rand -hex 32`",
                    shown(path), token_bytes_min, token_bytes_max,
                    clean      ? fmt::format("{} bytes", text.size())
                    : is_utf16 ? "UTF-16 (save the file as UTF-8)"
                               : "other characters"));
  return std::string(text);
}

}  // namespace starling::admin
