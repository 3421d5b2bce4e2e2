/// Finds the end of a request's head (request line and headers) before the head is parsed.
///
/// The parser gets the whole head at once, so every name and value is one view into the input and nothing is
/// copied. How the bytes were split into packets cannot change the result. The scanner also refuses input
/// that parsers are known to read differently, because request smuggling relies on such differences: line
/// ends other than CRLF, folded headers (llhttp 8.1 accepts them), and control characters. Each byte is
/// examined once, however small the pieces are. Source: RFC 9112, sections 2.2 and 5.2.
#pragma once

#include <cstddef>
#include <string_view>

namespace starling::http {

/// True if `line` has a control character other than a tab.
bool has_control(std::string_view line);

class HeadScanner {
 public:
  enum class Found { nothing_yet, head, error };

  /// `bytes` starts with the head and contains at least the bytes of the last call. The caller skips blank
  /// lines before the head.
  Found scan(std::string_view bytes);

  std::size_t head_bytes() const { return scanned_; }  ///< with the blank line; valid after `Found::head`
  std::size_t first_line_bytes() const { return first_line_; }  ///< with its CRLF; 0 while it is not complete
  std::string_view error() const { return error_; }

  void reset() { *this = HeadScanner{}; }

 private:
  [[gnu::cold]] Found fail(std::string_view message);

  std::size_t scanned_ = 0;
  std::size_t line_at_ = 0;
  std::size_t first_line_ = 0;
  bool after_cr_ = false;
  std::string_view error_;
};

}  // namespace starling::http
