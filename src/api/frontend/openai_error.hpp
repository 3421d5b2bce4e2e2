/// Writes a denial as the SDKs of OpenAI and Anthropic read it.
///
/// They repeat a request with status 429 unless `X-Should-Retry` is `false`, and sleep for `Retry-After`
/// before. That is right for a limit per minute. With a spent budget they would repeat it in vain, or sleep
/// for hours.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "starling/request.hpp"

namespace starling {

inline constexpr std::uint64_t sdk_wait_s_max = 60;

/// For a denial: true if no retry can pass, or only after more than `sdk_wait_s_max`, or a second more under
/// a limit per minute. A wait for a bucket or a share is never that, because the next report may end it.
bool is_quota_spent(const Decision& decision);

/// Appends the body. `message`: instead of the reason for the denial, if it is not empty.
void append_openai_error(std::string& out, const Decision& decision, const LimitStatus* tightest,
                         std::string_view message = {});

}  // namespace starling
