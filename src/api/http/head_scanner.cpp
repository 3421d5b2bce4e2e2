#include "http/head_scanner.hpp"

#include <array>
#include <bit>
#include <cstdint>
#include <cstring>

namespace starling::http {
namespace {

/// Control characters except the tab: line ends, and characters that are not allowed in a head.
constexpr std::array<bool, 256> control_characters = [] {
  std::array<bool, 256> table{};
  for (unsigned char c = 0; c < ' '; ++c) table[c] = c != '\t';
  table[0x7f] = true;
  return table;
}();

/// Sets the top bit of each of the eight bytes that is below ' ' or is DEL. The lower seven bits are
/// incremented modulo 128, so that DEL becomes 0. Adding 0x7f - ' ' then sets the top bit for every allowed
/// character. No sum overflows its byte (Warren, "Hacker's Delight", section 6-1).
std::uint64_t mark_controls(std::uint64_t word) {
  constexpr std::uint64_t ones = 0x0101'0101'0101'0101;
  constexpr std::uint64_t tops = 0x80 * ones;
  const std::uint64_t next = ((word & ~tops) + ones) & ~tops;
  return ~((next + (0x7f - ' ') * ones) | word) & tops;
}

/// The position of the first control character at or after `at`, or the size of `bytes`.
std::size_t find_control(std::string_view bytes, std::size_t at) {
  static_assert(std::endian::native == std::endian::little);  // the lowest mark is the first byte's
  for (std::uint64_t word = 0; bytes.size() - at >= sizeof word;) {
    std::memcpy(&word, bytes.data() + at, sizeof word);
    const std::uint64_t marks = mark_controls(word);
    if (marks == 0) {
      at += sizeof word;
      continue;
    }
    at += static_cast<std::size_t>(std::countr_zero(marks)) / 8;
    if (bytes[at] != '\t') return at;
    ++at;
  }
  while (at < bytes.size() && !control_characters[static_cast<unsigned char>(bytes[at])]) ++at;
  return at;
}

}  // namespace

bool has_control(std::string_view line) {
  return find_control(line, 0) != line.size();
}

HeadScanner::Found HeadScanner::fail(std::string_view message) {
  error_ = message;
  return Found::error;
}

HeadScanner::Found HeadScanner::scan(std::string_view bytes) {
  if (!error_.empty()) return Found::error;
  std::size_t at = scanned_;
  while (at < bytes.size()) {
    if (after_cr_) {
      if (bytes[at] != '\n') return fail("a CR without LF; lines end with CRLF");
      after_cr_ = false;
      const bool blank = at == line_at_ + 1;
      line_at_ = scanned_ = ++at;
      if (blank) return Found::head;
      if (first_line_ == 0) first_line_ = at;
      continue;
    }
    if (at == line_at_ && first_line_ != 0 && (bytes[at] == ' ' || bytes[at] == '\t'))
      return fail("a header line that starts with white space; folded headers are obsolete");
    at = find_control(bytes, at);
    if (at == bytes.size()) break;
    if (bytes[at] == '\n') return fail("an LF without CR; lines end with CRLF");
    if (bytes[at] != '\r') return fail("a control character in the request");
    after_cr_ = true;
    ++at;
  }
  scanned_ = at;
  return Found::nothing_yet;
}

}  // namespace starling::http
