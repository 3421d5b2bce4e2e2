/// Collects the entries (key and value) that rules are matched with, for one check: a request in which a
/// gateway asks whether a client's request may pass.
///
/// The entries come first from the query of the check. The setting `--attributes` adds others: headers, the
/// client's address, or method, host, path and scheme of the client's request.
///
/// A key in the query wins, because the gateway wrote the query. Otherwise the first source of a key that has
/// a value wins. If no source has a value, there is no entry; an empty header has no value. A rule with this
/// key then does not apply to the request. The alternative, an entry with an empty value, would count all
/// callers that leave out the header in one counter.
///
/// Ambiguous values are refused, as in `query.hpp`: a header that is used and has two different values
/// (`header_list.hpp`), two headers that give different paths, methods or hosts (`original_request.hpp`), or
/// two sources of a key with different API keys, of which the service may verify either.
/// A single value has no maximum length, because cutting it could merge two callers into one. Only the total
/// size of a request's headers is bounded (`server_options.hpp`).
#pragma once

#include <array>
#include <cstdint>
#include <expected>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "base/attribute_map.hpp"
#include "check/client_address.hpp"
#include "check/original_request.hpp"
#include "frontend/front_end_status.hpp"
#include "http/query.hpp"

namespace starling::check {

inline constexpr std::size_t check_entries_max = http::query_entries_max + attributes_max;

class AttributeSources {
 public:
  /// Uses only the entries of the query.
  AttributeSources() = default;
  AttributeSources(AttributeMap map, std::uint8_t trusted_hops);

  /// False if `--attributes` is `none`.
  bool any() const { return !map_.empty(); }
  const ClientPrefixes& client_prefixes() const { return map_.client_prefixes(); }

  /// `given`: the entries of the query, at most `query_entries_max`. The result begins with them and is valid
  /// until the next call. Takes O(attributes x headers); no allocation once the buffers have grown. Errors
  /// are messages for the client: what was expected and what was found.
  std::expected<std::span<const Entry>, std::string> gather(const Question& question,
                                                            std::span<const Entry> given);

  /// The result of the last `gather`, if there are `any` sources.
  std::span<Entry> gathered() { return std::span(entries_).first(entries_count_); }

  /// Adds what has arrived since the start.
  void describe(FrontEndStatus& status) const;
  /// Checks since the start that had X-Forwarded-For, but got `client_ip` from the connection because no
  /// proxy is trusted.
  std::uint64_t forwarded_ignored() const { return client_.forwarded_ignored(); }

 private:
  struct SourceState {
    bool is_api_key = false;
    bool has_come = false;
    std::uint64_t searches = 0;
    std::string text;  // its value in the current request, if that had to be changed
  };
  using SourceStates = std::array<SourceState, attribute_sources_max>;

  /// Sets the value of `entry`, or leaves it empty if no source has a value.
  std::expected<void, std::string> find(const Attribute& attribute, SourceStates& states,
                                        const Question& question, Entry& entry);
  OriginalRequest::Found value_of(const AttributeSource& source, const Question& question);
  /// Determined once per request, however many attributes use it.
  const ClientAddress::Client& client_of(const http::RequestView& request);

  AttributeMap map_;
  ClientAddress client_{0};
  /// To compare a hidden value with. Hiding a key must not change what `client_` tells about the headers.
  ClientAddress compared_client_{0};
  std::optional<ClientAddress::Client> found_client_;  // of the current request
  OriginalRequest original_;
  std::array<Entry, check_entries_max> entries_;
  std::size_t entries_count_ = 0;
  std::array<SourceStates, attributes_max> states_{};
};

}  // namespace starling::check
