#include "grpc/percent_encoding.hpp"

#include "base/percent_encoding.hpp"

namespace starling::grpc {

void append_percent_encoded(std::string& out, std::string_view text) {
  for (const char c : text) {
    if (c >= ' ' && c <= '~' && c != '%')
      out += c;
    else
      starling::append_percent_encoded(out, c);
  }
}

}  // namespace starling::grpc
