/// Amounts as people write them: whole numbers, and money with up to six decimals. Hits are whole numbers, so
/// money is counted in millionths.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "base/ids.hpp"
#include "starling/request.hpp"

namespace starling {

/// Reads "1500", "12.0", "7.4e-06", "100k" and "2M" exactly; bytes also as "10GB" or "10GiB", and money also
/// as "$25". Nothing if `text` is no such amount or too large. Decimals of money beyond the sixth are rounded
/// up, so that a very small cost is not free. Amounts of other units must be whole.
std::optional<Hits> parse_amount(std::string_view text, LimitUnit unit);
/// True for "1.000", which is a thousand in many countries.
bool may_mean_thousands(std::string_view text);

struct AmountInUnit {
  Hits hits = 0;
  LimitUnit unit = LimitUnit::requests;
};
/// Reads a text that says its unit: "50usd", "100k tokens", "10GB". Nothing for any other.
std::optional<AmountInUnit> parse_amount_in_unit(std::string_view text);

/// "1500", "25", "0.0042".
std::string format_amount(Hits hits, LimitUnit unit);
/// The unit with this name, in any case; nothing if there is none.
std::optional<LimitUnit> parse_unit(std::string_view text);

}  // namespace starling
