// What the nginx module reads from a node: an answer is whole only with its last byte, its texts fit into the
// room that the module takes for them, and no header for the client has a line break.
#include "target.hpp"

extern "C" {
#include "nginx/starling_answer.h"
}

namespace starling::fuzz::nginx_answer_target {

int try_input(const std::uint8_t* data, std::size_t bytes_count) {
  const char* const text = starling::fuzz::text_of(data, bytes_count).data();
  StarlingAnswer answer;
  const StarlingAnswerState state = starling_answer_read({text, bytes_count}, &answer);
  REQUIRE_THAT(state != starling_answer_partial || bytes_count < starling_answer_bytes_max);
  if (state != starling_answer_whole) return 0;

  REQUIRE_THAT(answer.bytes <= bytes_count && answer.status >= 200);
  std::size_t kept_bytes = answer.body.size + 1;
  const auto keep = [&](StarlingText part) {
    REQUIRE_THAT(std::string_view(part.data, part.size).find_first_of("\r\n") == std::string_view::npos);
    kept_bytes += part.size + 1;
  };
  keep(answer.lease);
  keep(answer.rule);
  keep(answer.reason);
  keep(answer.content_type);
  for (std::size_t i = 0; i < answer.headers_count; ++i) {
    keep(answer.headers[i].name);
    keep(answer.headers[i].value);
  }
  REQUIRE_THAT(kept_bytes <= answer.bytes);
  for (const std::size_t part_bytes : {answer.bytes / 2, answer.bytes - 1})
    REQUIRE_THAT(starling_answer_read({text, part_bytes}, &answer) == starling_answer_partial);
  return 0;
}

const Target registered("nginx_answer", try_input);

}  // namespace starling::fuzz::nginx_answer_target
