#include "check/attribute_sources.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "base/endpoint.hpp"
#include "base/letter_case.hpp"
#include "base/shown_text.hpp"
#include "check/header_list.hpp"

namespace starling::check {
namespace {

/// A source that this many checks lack is not just rare.
constexpr std::uint64_t searches_certain = 100;

/// A browser sends its cookies beside any key, so they are none.
bool carries_api_key(const AttributeSource& source) {
  if (source.fact) return source.fact == RequestFact::bearer;
  return is_credential_header(source.header) && !http::equals_ignoring_case(source.header, "cookie");
}

std::string_view without_bearer(std::string_view value) {
  return after_scheme(value, "bearer").value_or(value);
}

std::string text_of(const AttributeSource& source) {
  return source.fact ? fmt::format("@{}", name(*source.fact)) : shown(source.header);
}

/// Where a key falls back to the client's address, such a key would use up the limit of another client.
bool poses_as_address(std::string_view key, const Attribute& attribute) {
  return attribute.sources.back().fact == RequestFact::client_ip &&
         key.find_first_not_of("0123456789abcdefABCDEF.:/") == std::string_view::npos &&
         Address::parse(key.substr(0, key.find('/')));
}

bool is_always_secret(const AttributeSource& source) {
  return source.fact || is_credential_header(source.header);
}

/// A header that only `--secret-keys` hides may hold API keys or addresses, and a node cannot know which. To
/// ignore an address would merge the limits of all clients behind a proxy. So it becomes a caller of its own,
/// whom no other header can name, because no header has a line break.
std::string_view kept_apart(const AttributeSource& source, std::string_view address, std::string& text) {
  return text.assign(lower_case(source.header)).append("\n").append(address);
}

}  // namespace

AttributeSources::AttributeSources(AttributeMap map, std::uint8_t trusted_hops)
    : map_(std::move(map)), client_(trusted_hops, map_.client_prefixes()), compared_client_(trusted_hops) {
  for (std::size_t i = 0; i < map_.attributes().size(); ++i)
    for (std::size_t j = 0; j < map_.attributes()[i].sources.size(); ++j)
      states_[i][j].is_api_key = carries_api_key(map_.attributes()[i].sources[j]);
}

std::expected<std::span<const Entry>, std::string> AttributeSources::gather(const Question& question,
                                                                            std::span<const Entry> given) {
  if (map_.empty()) return given;
  found_client_.reset();
  std::copy(given.begin(), given.end(), entries_.begin());
  entries_count_ = given.size();
  for (std::size_t i = 0; i < map_.attributes().size(); ++i) {
    const Attribute& attribute = map_.attributes()[i];
    const auto is_it = [&](const Entry& entry) { return entry.key == attribute.key; };
    if (std::any_of(given.begin(), given.end(), is_it)) continue;
    Entry& entry = entries_[entries_count_] = {.key = attribute.key, .value = {}};
    if (auto found = find(attribute, states_[i], question, entry); !found)
      return std::unexpected(std::move(found.error()));
    if (!entry.value.empty()) ++entries_count_;
  }
  return gathered();
}

std::expected<void, std::string> AttributeSources::find(const Attribute& attribute, SourceStates& states,
                                                        const Question& question, Entry& entry) {
  std::size_t first = 0;
  for (; first < attribute.sources.size(); ++first) {
    const AttributeSource& source = attribute.sources[first];
    const auto value = value_of(source, question);
    if (!value) return std::unexpected(value.error());
    ++states[first].searches;
    const bool poses = source.is_credential && poses_as_address(*value, attribute);
    if (value->empty() || (poses && is_always_secret(source))) continue;

    states[first].has_come = true;
    const bool is_of_other_client =
        poses && Address::parse(*value) != Address::parse(compared_client_.of(question.request).address);
    entry.value = is_of_other_client ? kept_apart(source, *value, states[first].text) : *value;
    entry.is_secret = source.is_secret;
    if (source.fact == RequestFact::client_ip) entry.counted_as = client_of(question.request).counted_as;
    break;
  }
  for (std::size_t other = first + 1; other < attribute.sources.size() && states[first].is_api_key; ++other) {
    if (!states[other].is_api_key) continue;
    const auto value = value_of(attribute.sources[other], question);
    if (!value) return std::unexpected(value.error());
    if (!value->empty() && without_bearer(*value) != without_bearer(entry.value))
      return std::unexpected(
          fmt::format("{}: expected one API key, found different ones in {} and {}; send only one",
                      attribute.key, text_of(attribute.sources[first]), text_of(attribute.sources[other])));
  }
  return {};
}

void AttributeSources::describe(FrontEndStatus& status) const {
  status.forwarded_ignored = client_.forwarded_ignored();
  status.forwarded_short = client_.forwarded_short();
  status.forwarded_direct = client_.forwarded_direct();
  status.forwarded_whole = client_.forwarded_whole();
  for (std::size_t i = 0; i < map_.attributes().size(); ++i) {
    const Attribute& attribute = map_.attributes()[i];
    for (std::size_t j = 0; j < attribute.sources.size(); ++j)
      if (!states_[i][j].has_come && states_[i][j].searches >= searches_certain)
        status.absent_sources.push_back(
            {.key = attribute.key,
             .source = text_of(attribute.sources[j]),
             .has_substitute = std::ranges::any_of(states_[i], &SourceState::has_come)});
  }
}

OriginalRequest::Found AttributeSources::value_of(const AttributeSource& source, const Question& question) {
  const std::string_view header = source.header;
  if (!source.fact)
    return only_value(question.request.headers, std::span(&header, 1),
                      source.is_secret && !map_.shows_secrets());
  switch (*source.fact) {
    case RequestFact::client_ip:
      return client_of(question.request).address;
    case RequestFact::method:
      return original_.method(question);
    case RequestFact::host:
      return original_.host(question);
    case RequestFact::path:
      return original_.path(question);
    case RequestFact::scheme:
      return original_.scheme(question);
    case RequestFact::bearer:
      return bearer_token(question.request.headers, !map_.shows_secrets());
  }
  return std::string_view();
}

const ClientAddress::Client& AttributeSources::client_of(const http::RequestView& request) {
  if (!found_client_) found_client_ = client_.of(request);
  return *found_client_;
}

}  // namespace starling::check
