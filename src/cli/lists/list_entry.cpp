#include "cli/lists/list_entry.hpp"

#include <algorithm>
#include <array>
#include <bit>
#include <charconv>
#include <optional>
#include <tuple>
#include <utility>

#include "base/trimmed.hpp"

namespace starling::cli {
namespace {

using ListEntry = std::expected<AddressRange, std::string>;

/// With the dashes that word processors make of a hyphen.
constexpr std::array<std::string_view, 6> range_marks{"-", "\xE2\x80\x93", "\xE2\x80\x94", "..", "~", "to"};
/// Public networks are no larger than /8 and /16.
constexpr double v4_rounded_count_max = 0x1p24;
constexpr double v6_rounded_count_max = 0x1p112;

ListEntry expected_entry(const char* wanted) {
  return std::unexpected<std::string>(wanted);
}

bool separates_words(char c) {
  return c == ' ' || c == '\t' || c == ',' || c == ';' || c == '|' || c == '"' || c == '\'';
}

bool is_numeric(std::string_view word) {
  return !word.empty() && word.find_first_not_of("0123456789.") == std::string_view::npos;
}

/// A semicolon separates columns, but after a space it begins a comment, as in Spamhaus's lists. A comment
/// that is only an address is a column.
bool begins_semicolon_comment(std::string_view text) {
  if (!text.starts_with(" ;") && !text.starts_with("\t;")) return false;
  text.remove_prefix(2);
  return !resembles_address(trimmed(text.substr(0, text.find_first_of(";#"))));
}

/// DShield fills all four numbers up to three digits. Other leading zeros may mean octal, and stay invalid.
std::optional<Address> parse_padded_address(std::string_view text) {
  if (text.size() != sizeof "192.000.002.001" - 1) return std::nullopt;
  std::array<std::uint8_t, 4> bytes{};
  for (std::size_t i = 0; i < bytes.size(); ++i) {
    const char* digits = text.data() + 4 * i;
    const auto [end, error] = std::from_chars(digits, digits + 3, bytes[i]);
    if (error != std::errc{} || end != digits + 3 || (i < 3 && *end != '.')) return std::nullopt;
  }
  return Address::v4(bytes[0], bytes[1], bytes[2], bytes[3]);
}

std::optional<Address> parse_listed_address(std::string_view text) {
  const auto address = Address::parse(text);
  return address ? address : parse_padded_address(text);
}

AddressRange range_of_one(const Address& address) {
  return AddressRange::of(Network::of(address, Network::bits_max));
}

/// `length` is a number of bits, or an IPv4 netmask.
std::optional<Network> parse_listed_network(const Address& address, bool is_written_as_v6,
                                            std::string_view length) {
  if (const auto mask = is_written_as_v6 ? std::nullopt : parse_listed_address(length)) {
    const auto bits = static_cast<std::uint32_t>(range_of_one(*mask).first);
    if (!mask->is_v4() || std::countl_one(bits) != std::popcount(bits)) return std::nullopt;
    return Network::of(address, static_cast<std::uint8_t>(std::popcount(bits)));
  }
  std::uint8_t bits = 0;
  const auto [end, error] = std::from_chars(length.data(), length.data() + length.size(), bits);
  if (error != std::errc{} || end != length.data() + length.size()) return std::nullopt;
  if (!is_written_as_v6)
    return bits > Network::v4_bits_max ? std::nullopt : std::optional(Network::of(address, bits));
  return bits > Network::bits_max ? std::nullopt : Network::of(address, Network::bits_max).widened(bits);
}

ListEntry read_network(std::string_view first, std::string_view length) {
  const auto address = parse_listed_address(first);
  const auto network = address ? parse_listed_network(*address, first.contains(':'), length) : std::nullopt;
  if (!network) return expected_entry("a network such as 192.0.2.0/24 or 2001:db8::/32");

  // 192.0.2.7/24 means the network around the address, but 192.0.2.7/2 is a line that has lost its end.
  const AddressRange range = AddressRange::of(*network);
  const bool is_huge = static_cast<double>(range.last - range.first) >
                       (range.is_v4() ? v4_rounded_count_max : v6_rounded_count_max);
  if (is_huge && network->address() != *address)
    return expected_entry("the first address of so large a network before the slash");
  return range;
}

ListEntry read_range(std::string_view first, std::string_view last) {
  const auto from = parse_listed_address(first);
  const auto to = parse_listed_address(last);
  if (!from || !to || from->is_v4() != to->is_v4() || *to < *from)
    return expected_entry("a range from a lower to a higher address, such as 192.0.2.10-192.0.2.20");
  return AddressRange{range_of_one(*from).first, range_of_one(*to).last};
}

/// Removes a mark that joins the ends of a range. It may touch either of them.
bool take_range_mark(std::string_view& rest) {
  std::string_view behind = rest;
  const std::string_view word = take_list_word(behind);
  for (const std::string_view mark : range_marks)
    if (word == mark || (word.starts_with(mark) && resembles_address(word.substr(mark.size())))) {
      rest.remove_prefix(rest.size() - behind.size() - word.size() + mark.size());
      return true;
    }
  return false;
}

/// Tables add the netmask or the first address of a network. Another address may be a second entry.
ListEntry unless_followed_by_entry(ListEntry entry, std::string_view rest) {
  std::ignore = take_range_mark(rest);
  const std::string_view further = take_list_word(rest);
  if (!entry || !resembles_address(further)) return entry;
  if (further.starts_with("255.") && entry->first != entry->last) return entry;
  const auto inside = read_range(further, further);
  if (inside && inside->first >= entry->first && inside->last <= entry->last) return entry;
  return expected_entry("one entry in each line");
}

/// `rest` is what follows an address that is a word of its own.
ListEntry read_from_address(std::string_view address, std::string_view rest, NextColumn next) {
  const bool is_spaced = rest.starts_with(' ');  // in a table, a dash is an empty cell
  const bool has_mark = take_range_mark(rest);
  const std::string_view word = take_list_word(rest);
  const bool may_be_short_end =
      is_spaced && (word.empty() || is_numeric(word) || is_numeric(word.substr(0, word.rfind('.'))));
  if (has_mark && (resembles_address(word) || may_be_short_end))
    return unless_followed_by_entry(read_range(address, word), rest);

  if (next == NextColumn::prefix_length)
    return read_network(address, word.substr(word.starts_with('/') ? 1 : 0));
  if (next == NextColumn::last_address) return read_range(address, word);
  // A slash may also begin the path of a request.
  if (word.starts_with('/') && is_numeric(word == "/" ? take_list_word(rest) : word.substr(1)))
    return expected_entry("a network without a space or separator before its slash");
  // A word between two addresses may mean a range, as in "through".
  if (!resembles_address(word))
    return unless_followed_by_entry(read_range(address, address), is_spaced && !word.empty() ? rest : "");

  if (auto range = read_range(address, word); range && range->is_network())
    return unless_followed_by_entry(std::move(range), rest);
  return expected_entry("one entry in each line, and a range as FIRST-LAST or below the header start,end");
}

}  // namespace

std::expected<AddressRange, std::string> read_list_entry(std::string_view text, NextColumn next) {
  std::string_view rest = text;
  const std::string_view word = take_list_word(rest);
  const std::string_view address = word.substr(0, word.find_first_of("/-\xE2"));
  if (!parse_listed_address(address)) return expected_entry("an address, a network, a range or a comment");
  if (address.size() == word.size()) return read_from_address(address, rest, next);

  // The word goes on with a prefix length, or with the mark of a range.
  rest = {word.data() + address.size(), text.data() + text.size()};
  const bool is_network = rest.starts_with('/');
  if (!is_network && !take_range_mark(rest)) return expected_entry("a range such as 192.0.2.10-192.0.2.20");
  if (is_network) rest.remove_prefix(1);
  // A space after a slash could take the next column for the prefix length.
  const std::string_view end =
      is_network && !rest.empty() && separates_words(rest.front()) ? "" : take_list_word(rest);
  return unless_followed_by_entry(is_network ? read_network(address, end) : read_range(address, end), rest);
}

std::string_view take_list_word(std::string_view& rest) {
  while (!rest.empty() && separates_words(rest.front()) && !begins_semicolon_comment(rest))
    rest.remove_prefix(1);
  std::size_t size = 0;
  while (size < rest.size() && !separates_words(rest[size]) && rest[size] != '#' &&
         !rest.substr(size).starts_with("//"))
    ++size;
  const std::string_view word = rest.substr(0, size);
  rest.remove_prefix(size);
  return word;
}

bool resembles_address(std::string_view word) {
  const std::string_view start = word.substr(0, word.find_first_not_of("0123456789abcdefABCDEF.:"));
  // A host name may begin with an address.
  if (start.size() < word.size() && word.find_first_of("/-\xE2", start.size()) != start.size()) return false;
  if (start.starts_with('.')) return false;
  // A date has two dots, a time two colons, and a MAC address five.
  return std::ranges::count(start, '.') >= 3 || std::ranges::count(start, ':') >= 6 || start.contains("::");
}

}  // namespace starling::cli
