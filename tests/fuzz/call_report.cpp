// The end of a call, as a log line and as a lease: whatever is accepted keeps to its bounds, and a lease that
// was read is written as the same text.
#include "frontend/call_report.hpp"

#include <string>

#include "target.hpp"
#include "usage/lease.hpp"

using namespace starling;

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t bytes_count) {
  const std::string_view text = fuzz::text_of(data, bytes_count);
  const auto report = find_call_report(text);
  if (report) {
    REQUIRE_THAT(report->costs_count <= report->costs.size());
    for (const CallCost& cost : report->request().costs) REQUIRE_THAT(cost.hits <= 0xFFFF'FFFF);
  }
  static const KeyedHash hash("starling");
  Lease lease;
  if (!lease.read(report ? report->lease : text, hash)) return 0;
  REQUIRE_THAT(lease.budgets.size() <= Lease::budgets_max);
  std::string written;
  lease.write(hash, written);
  REQUIRE_THAT(written == (report ? report->lease : text));
  return 0;
}
