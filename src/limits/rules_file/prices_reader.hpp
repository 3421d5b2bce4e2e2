/// Reads the key `prices` of a configuration file. Checks that concern rules or other files follow in
/// config_merge.hpp.
///
///     prices:
///       usd:
///         model-x*: {input: 2.50, cached_input: 0.25, output: 10}
#pragma once

#include <string>
#include <vector>

#include "rules/price_list.hpp"
#include "rules_file/yaml_reader.hpp"

namespace starling {

struct PlacedPrice {
  LimitUnit currency = LimitUnit::usd;
  std::string model;
  Price price;
  Place place;
};

/// Leaves out entries with errors.
std::vector<PlacedPrice> read_prices(YamlReader& reader, const YamlNode& node);

}  // namespace starling
