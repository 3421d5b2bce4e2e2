/// Remembers what gateways ask, for `starling doctor`: the keys of one request a second, and the rules that
/// applied to it. Values are never kept.
#pragma once

#include <starling/request.hpp>

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/time.hpp"

namespace starling {

/// Text of clients is cut and printable.
struct SampledRequest {
  std::string domain;  ///< empty: the default
  std::string keys;    ///< "path + user"
  std::vector<std::string> rules;
  std::int64_t ms_ago = 0;
};

class RequestSample {
 public:
  void on_decision(const Request& request, const Decision& decision, Instant now) {
    ++requests_;
    if (now - taken_at_ >= std::chrono::seconds(1)) [[unlikely]]
      take(request, decision, now);
  }

  /// Since the start.
  std::uint64_t requests() const { return requests_; }
  std::optional<SampledRequest> last(Instant now) const;

 private:
  void take(const Request& request, const Decision& decision, Instant now);

  std::uint64_t requests_ = 0;
  Instant taken_at_{};
  std::optional<SampledRequest> last_;
};

}  // namespace starling
