#include "health/watches/request_sample.hpp"

#include <algorithm>
#include <utility>

#include "base/shown_text.hpp"
#include "health/watches/unmatched_requests.hpp"

namespace starling {

void RequestSample::take(const Request& request, const Decision& decision, Instant now) {
  constexpr std::size_t rules_max = 5;
  if (!request.lease.empty()) return;  // the end of a call needs no keys
  SampledRequest sample{.domain = shown(request.domain), .keys = brought_by(request), .rules = {}};
  for (const LimitStatus& limit : decision.limits) {
    std::string rule = limit.rule.empty() ? "(limit in the request)" : shown(limit.rule);
    if (std::find(sample.rules.begin(), sample.rules.end(), rule) == sample.rules.end())
      sample.rules.push_back(std::move(rule));
    if (sample.rules.size() == rules_max) break;
  }
  last_ = std::move(sample);
  taken_at_ = now;
}

std::optional<SampledRequest> RequestSample::last(Instant now) const {
  std::optional<SampledRequest> sample = last_;
  if (sample) sample->ms_ago = std::chrono::duration_cast<std::chrono::milliseconds>(now - taken_at_).count();
  return sample;
}

}  // namespace starling
