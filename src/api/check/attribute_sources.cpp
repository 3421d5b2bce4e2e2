#include "check/attribute_sources.hpp"

#include <algorithm>

#include "check/header_list.hpp"

namespace starling::check {

tl::expected<std::span<const Entry>, std::string> AttributeSources::gather(const Question& question,
                                                                           std::span<const Entry> given) {
  if (map_.empty()) return given;
  found_client_.reset();
  std::copy(given.begin(), given.end(), entries_.begin());
  std::size_t count = given.size();
  for (const Attribute& attribute : map_.attributes()) {
    const auto is_it = [&](const Entry& entry) { return entry.key == attribute.key; };
    if (std::any_of(given.begin(), given.end(), is_it)) continue;
    Entry& entry = entries_[count] = {.key = attribute.key, .value = {}};
    if (auto found = find(attribute, question, entry); !found)
      return tl::unexpected(std::move(found.error()));
    if (!entry.value.empty()) ++count;
  }
  return std::span<const Entry>(entries_).first(count);
}

tl::expected<void, std::string> AttributeSources::find(const Attribute& attribute, const Question& question,
                                                       Entry& entry) {
  for (const AttributeSource& source : attribute.sources) {
    if (source.fact == RequestFact::client_ip) {
      const ClientAddress::Client& client = client_of(question.request);
      entry.value = client.address;
      entry.counted_as = client.counted_as;
    } else {
      const auto value = value_of(source, question);
      if (!value) return tl::unexpected(value.error());
      entry.value = *value;
    }
    entry.is_secret = source.is_secret;
    if (!entry.value.empty()) break;
  }
  return {};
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
