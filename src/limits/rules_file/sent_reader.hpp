/// Reads a limit that a request sends. Its amounts go through the reader of rules files, so both accept and
/// refuse the same.
///
/// The *definition* is all but the name in one line: `ADMISSION;ALGORITHM;KEY,KEY;LIMIT`. Nodes send it to
/// each other and save it, so its form must never change.
#pragma once

#include <expected>
#include <span>
#include <string>
#include <string_view>

#include "base/sent_texts.hpp"
#include "rules/sent_limit.hpp"

namespace starling {

/// Appends the definition to `out`. All keys of `entries` tell callers apart. Error: one line for the client.
std::expected<void, std::string> append_definition(const SentTexts& texts, std::span<const Entry> entries,
                                                   std::string& out);

/// Error: one line for the client.
std::expected<Rule, std::string> read_sent_rule(std::string_view name, std::string_view definition);

/// Reads one limit of a rules file, such as `{requests: 10, per: 1s, burst: 20}`.
std::expected<Limit, std::string> read_one_limit(std::string_view text);

}  // namespace starling
