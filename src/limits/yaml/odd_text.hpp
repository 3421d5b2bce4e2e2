/// Finds characters that people do not see in a file, or take for others.
///
/// Text that was copied from a web page, a chat or Word has no-break spaces for spaces and typographic quotes
/// for quotes. YAML takes both for a part of the text, so a limit would apply to a caller of a name that no
/// request has. An old editor saves names in a code page, so that their bytes differ from those of requests.
#pragma once

#include <string>
#include <string_view>

#include "yaml/yaml_tree.hpp"

namespace starling {

/// The text without what only looks like a space around it, and without typographic quotes around that. The
/// text as it is if it is in ordinary quotes.
std::string_view as_meant(const YamlNode& node);

/// What is wrong with a text of which `as_meant` is used, and what to do. Empty if nothing is wrong, as
/// almost always.
std::string advice_on(const YamlNode& node);
/// The same for a text that is used as it is, such as the name of a rule.
std::string advice_on(std::string_view text);

/// "a no-break space (U+00A0)" if the text begins with a character that looks like a space or like nothing,
/// "a typographic quote (U+201C)" if it begins with one; else empty. `within`: the text is the rest of a
/// longer one, in which some such characters are usual.
std::string odd_character(std::string_view text, bool within);

}  // namespace starling
