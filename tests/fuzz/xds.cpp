// A response of an xDS server. It is refused with a reason, or becomes rules that each name their domain.
#include "target.hpp"
#include "xds/discovery_codec.hpp"
#include "xds/envoy_config.hpp"

namespace starling::fuzz::xds_target {

int try_input(const std::uint8_t* data, std::size_t bytes_count) {
  const auto made = xds::rules_of(xds::decode_response(fuzz::text_of(data, bytes_count)), {});
  if (!made) {
    REQUIRE_THAT(!made.error().empty());
    return 0;
  }
  for (const Rule& rule : made->rules.rules) REQUIRE_THAT(!rule.domain.empty());
  return 0;
}

const Target registered("xds", try_input);

}  // namespace starling::fuzz::xds_target
