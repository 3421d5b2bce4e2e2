/// The interface for writing response headers: as lines of an HTTP response, or as key/value pairs of a gRPC
/// message.
#pragma once

#include <algorithm>
#include <array>
#include <cstddef>
#include <string_view>

#include "base/text_buffer.hpp"

namespace starling {

/// The name of a header, as written in HTTP/1 and in the lower case of HTTP/2. Sinks keep views of it, so it
/// must be a constant with static storage duration.
class HeaderName {
 public:
  static constexpr std::size_t bytes_max = 32;
  using Line = std::array<char, bytes_max + 2>;

  consteval explicit HeaderName(std::string_view text) : text_(text) {
    std::transform(text.begin(), text.end(), lower_.begin(),  // out of bounds does not compile
                   [](char c) { return c >= 'A' && c <= 'Z' ? static_cast<char>(c - 'A' + 'a') : c; });
    std::copy(text.begin(), text.end(), line_.begin());
    line_[text.size()] = ':';
    line_[text.size() + 1] = ' ';
  }
  HeaderName(const HeaderName&) = delete;
  HeaderName& operator=(const HeaderName&) = delete;

  constexpr std::string_view text() const { return text_; }
  constexpr std::string_view lower() const { return {lower_.data(), text_.size()}; }
  /// The beginning of its HTTP/1 line: the name, a colon and a space. The rest of `line` is padding.
  constexpr const Line& line() const { return line_; }
  constexpr std::size_t line_bytes() const { return text_.size() + 2; }

 private:
  std::string_view text_;
  std::array<char, bytes_max> lower_{};
  Line line_{};
};

class HeaderSink {
 public:
  /// Begins a header. Append its value, printable ASCII only, to the returned buffer, then call `end_header`.
  /// The buffer may already contain text, which must not change.
  virtual TextBuffer& begin_header(const HeaderName& name) = 0;
  virtual void end_header() = 0;
  /// Adds a complete header; `value` is printable ASCII.
  virtual void add(const HeaderName& name, std::string_view value) {
    begin_header(name).append(value);
    end_header();
  }
  /// The buffer of a sink that writes HTTP/1 lines. Callers can append complete lines that they have cached.
  /// Null for other sinks.
  virtual TextBuffer* lines() { return nullptr; }

 protected:
  ~HeaderSink() = default;
};

}  // namespace starling
