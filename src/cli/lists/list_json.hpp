/// Reads one JSON value of an address list: a line of Spamhaus's lists, the whole answer of AbuseIPDB, the
/// ranges that Google, Bing and OpenAI publish for their crawlers, or a list of texts.
#pragma once

#include <expected>
#include <functional>
#include <string>
#include <string_view>

namespace starling::cli {

/// What is wrong in a list.
struct ListFault {
  std::string wanted;
  std::string_view found;  ///< a part of the list, so it also tells the line
  std::string_view remedy = {};
};
using ListOutcome = std::expected<void, ListFault>;

/// Takes the text of an entry, and the JSON that has it.
using TakeJsonEntry = std::function<ListOutcome(std::string_view entry, std::string_view source)>;

ListOutcome read_list_json(std::string_view value, const TakeJsonEntry& take);

}  // namespace starling::cli
