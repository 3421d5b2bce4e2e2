/// Counts responses by HTTP status.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "frontend/request_count.hpp"
#include "http/response.hpp"

namespace starling::check {

class StatusCounts {
 public:
  void add(int status) {
    if (status >= status_min && status < status_min + static_cast<int>(counts_.size()))
      ++counts_[static_cast<std::size_t>(status - status_min)];
  }
  /// Calls `write`, which fills `response`, and counts its status. A deferred response has no status yet.
  /// `write` returns false if the response only tells the gateway to ask again.
  void add_status_of(const http::Response& response, const auto& write) {
    try {
      if (!write()) return;
    } catch (...) {
      add(500);  // the server responds with 500 to an exception
      throw;
    }
    if (!response.is_deferred()) add(response.status());
  }
  /// Appends the statuses that occurred, and always 200 and 429.
  void append_to(std::vector<RequestCount>& out, std::string_view protocol) const {
    for (std::size_t i = 0; i < counts_.size(); ++i) {
      const int status = status_min + static_cast<int>(i);
      if (counts_[i] > 0 || status == 200 || status == 429)
        out.push_back({.protocol = protocol, .code = std::to_string(status), .count = counts_[i]});
    }
  }

 private:
  static constexpr int status_min = 100;
  std::array<std::uint64_t, 500> counts_{};
};

}  // namespace starling::check
