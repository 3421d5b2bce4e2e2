// A SPOE connection, cut into pieces by its first byte: the output is whole frames, one for each request, and
// nothing follows the goodbye.
#include <string>

#include "engine_service.hpp"
#include "spoe/session.hpp"
#include "target.hpp"

namespace starling::fuzz::spoe_target {

int try_input(const std::uint8_t* data, std::size_t bytes_count) {
  if (bytes_count == 0) return 0;
  static fuzz::EngineService service;
  static spoe::Agent agent(service);
  service.move_on();
  spoe::Tally tally;
  spoe::Session session(agent, tally);
  TextBuffer output;
  std::string pending;
  for (fuzz::Cutter cutter(data[0], fuzz::text_of(data + 1, bytes_count - 1)); !cutter.done();) {
    pending += cutter.next();
    while (const std::size_t used = session.serve_one(pending, output)) pending.erase(0, used);
    REQUIRE_THAT(pending.size() < spoe::length_bytes + spoe::frame_bytes_max);
  }

  std::uint64_t acks_count = 0;
  std::uint64_t agreed_bytes = spoe::frame_bytes_min;
  for (std::string_view rest = output.view(); !rest.empty();) {
    const std::size_t bytes = spoe::FrameReader(rest).fixed32();
    REQUIRE_THAT(bytes <= agreed_bytes && spoe::length_bytes + bytes <= rest.size());
    spoe::FrameReader frame(rest.substr(spoe::length_bytes, bytes));
    rest.remove_prefix(spoe::length_bytes + bytes);
    const spoe::FrameType type = frame.head().type;
    REQUIRE_THAT(type != spoe::FrameType::agent_disconnect || rest.empty());
    while (!frame.at_end()) {
      if (type == spoe::FrameType::ack)
        for (const int expected : {1, 3, 2}) REQUIRE_THAT(frame.byte() == expected);
      const std::string_view name = frame.name();
      const spoe::Value value = frame.value();
      if (name == "max-frame-size") agreed_bytes = value.number;
      if (name == "verdict") ++acks_count;
    }
    REQUIRE_THAT(!frame.failed());
  }
  REQUIRE_THAT(acks_count == tally.requests);
  return 0;
}

const Target registered("spoe", try_input);

}  // namespace starling::fuzz::spoe_target
