// An address list: what is refused is refused in one line that names a line. What is accepted gives networks
// that cover exactly its entries, also after half of them are cut out, and reads the same with other line
// ends.
#include "cli/lists/address_list.hpp"

#include <algorithm>
#include <span>
#include <string>
#include <vector>

#include "target.hpp"

namespace starling::fuzz::address_list_target {

namespace {

using cli::AddressRange;

constexpr std::size_t entries_max = 40;
constexpr cli::ListOptions anything{.allows_empty = true, .allows_all = true};

bool contains(std::span<const AddressRange> ranges, AddressRange::Number number) {
  const AddressRange one{number, number};
  return std::ranges::any_of(ranges, [&](const AddressRange& each) {
    return each.is_v4() == one.is_v4() && each.first <= number && number <= each.last;
  });
}

void check_networks(std::span<const AddressRange> entries) {
  const auto listed = entries.first((entries.size() + 1) / 2);
  const auto excepted = entries.subspan(listed.size());
  cli::AddressSet set({listed.begin(), listed.end()});
  set.remove(cli::AddressSet({excepted.begin(), excepted.end()}));

  std::vector<AddressRange> blocked;
  for (const std::string& text : set.networks(SIZE_MAX).value_or(std::vector<std::string>())) {
    const auto network = Network::parse_value(text);
    REQUIRE_THAT(network.has_value());
    blocked.push_back(AddressRange::of(*network));
  }
  for (const AddressRange& entry : entries)
    for (const AddressRange::Number number : {entry.first - 1, entry.first, entry.last, entry.last + 1})
      REQUIRE_THAT(contains(blocked, number) == (contains(listed, number) && !contains(excepted, number)));
}

}  // namespace

int try_input(const std::uint8_t* data, std::size_t bytes_count) {
  std::string text(fuzz::text_of(data, bytes_count));
  const auto list = cli::read_address_list(text, anything);
  if (!list) {
    REQUIRE_THAT(list.error().starts_with("line "));
    REQUIRE_THAT(list.error().find_first_of("\r\n") == std::string::npos);
    return 0;
  }
  for (const AddressRange& entry : list->entries) REQUIRE_THAT(entry.first <= entry.last);
  check_networks(std::span(list->entries).first(std::min(list->entries.size(), entries_max)));

  if (text.starts_with("\xFF\xFE") || text.starts_with("\xFE\xFF")) return 0;
  std::ranges::replace(text, '\n', '\r');
  const auto again = cli::read_address_list("\xEF\xBB\xBF# a comment\r\n" + text, anything);
  REQUIRE_THAT(again.has_value() && again->entries == list->entries);
  return 0;
}

const Target registered("address_list", try_input);

}  // namespace starling::fuzz::address_list_target
