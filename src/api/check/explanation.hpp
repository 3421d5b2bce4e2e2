/// Writes the response to `explain=1`: the decision with every limit that applied, as JSON.
#pragma once

#include <span>
#include <string>
#include <string_view>

#include "starling/request.hpp"

namespace starling::check {

struct Explained {
  std::string_view domain;         ///< as in the query; empty: the domain of the rules file
  std::span<const Entry> entries;  ///< all entries of the check, from the query and from `--attributes`
  std::string_view node_name;
  bool failed = false;                ///< deciding failed, so the request passed
  std::string_view not_counted = {};  ///< why the client may only look; empty: it may count
};

void append_explanation(std::string& out, const Decision& decision, const Explained& about);

}  // namespace starling::check
