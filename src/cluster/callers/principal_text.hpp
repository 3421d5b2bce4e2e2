/// Writes a principal as text for display: "client_ip=10.0.0.1,user=alice".
///
/// The text contains the entries by which the rule distinguishes callers (`by`, or the keys whose value may
/// vary), sorted by key. If the limit came with the request, it contains all entries of the descriptor. The
/// text is truncated, so it does not identify a caller: two callers may have the same text, but never the
/// same counter. A secret is written as its fingerprint. Other bytes are copied unchanged; the code that
/// displays them must make them printable.
#pragma once

#include <starling/request.hpp>

#include <string>
#include <string_view>
#include <vector>

#include "base/secret_keys.hpp"
#include "callers/name_book.hpp"
#include "rules/rules.hpp"

namespace starling {

/// Replaces the content of `out` with the text, at most `principal_text_bytes_max` bytes. `rule`: null if the
/// limit came with the request.
void write_principal(const Rule* rule, const Descriptor& descriptor, std::string& out,
                     const SecretKeys& secrets = {});

/// The entries in such a text, as views of it. A value may have commas, so without a rule this is a guess.
std::vector<Entry> read_principal(const Rule* rule, std::string_view text);
/// True if the text is truncated.
bool is_cut_principal(std::string_view text);

}  // namespace starling
