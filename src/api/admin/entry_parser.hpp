/// Parses the entries of a load. An export has many customers and few plans, so most entries differ only in
/// `match`. The rest of such an entry is parsed once.
#pragma once

#include <string>
#include <unordered_map>

#include "admin/json_body.hpp"

namespace starling::admin {

class EntryParser {
 public:
  /// As `parse_json`. The result is valid until the next call.
  std::expected<const JsonBody*, std::string> parse(std::string_view text);

 private:
  /// Null if the text is unusual or invalid.
  const JsonBody* parse_by_plan(std::string_view text);

  std::unordered_map<std::string, JsonBody> plans_;  // by their text, with null as `match`
  std::string plan_text_;
  JsonBody other_;
};

}  // namespace starling::admin
