/// Reads the body of one request, by its length or in chunks. The input may arrive in pieces of any size.
///
/// Only the body is stored, at most `bytes_max` bytes. Chunk framing is checked strictly and discarded: sizes
/// consist of hexadecimal digits only, lines end with CRLF, and extensions and trailers are skipped within
/// limits. Request smuggling relies on two servers that read a chunk size differently. llhttp accepts more
/// than the grammar allows, so it is not used here. Source: RFC 9112, sections 6.3 and 7.1.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

namespace starling::http {

class BodyReader {
 public:
  enum class State : std::uint8_t { needs_more, complete, malformed, too_large };

  static BodyReader of_length(std::uint64_t content_length, std::size_t bytes_max);
  static BodyReader of_chunks(std::size_t bytes_max);

  /// Consumes the next bytes of the connection and returns how many of them belong to the body and its
  /// framing. In any state except `needs_more` it consumes none.
  std::size_t take(std::string_view bytes);

  State state() const { return state_; }
  std::string_view error() const { return error_; }  ///< for the client, if `malformed`
  std::string_view body() const { return body_; }    ///< received so far

 private:
  enum class At : std::uint8_t {
    size,
    white_space,  ///< before an extension
    extension,
    size_lf,
    data,
    data_cr,
    data_lf,
    trailer_start,
    trailer,
    trailer_lf,
    last_lf,
  };

  explicit BodyReader(std::size_t bytes_max) : bytes_max_(bytes_max) {}
  std::size_t take_data(std::string_view bytes);
  void take_framing(char c);
  void on_size(char c);
  void on_size_line_end();
  void on_trailer(char c);
  void expect(char wanted, char c, At next, std::string_view otherwise);
  void fail(std::string_view message);

  std::size_t bytes_max_;
  std::string body_;
  std::uint64_t left_bytes_ = 0;   ///< remaining in the body or in the chunk
  std::size_t framing_bytes_ = 0;  ///< size of a chunk's first line, or of all trailers
  std::size_t digits_count_ = 0;
  bool chunked_ = false;
  At at_ = At::data;
  State state_ = State::needs_more;
  std::string_view error_;
};

}  // namespace starling::http
