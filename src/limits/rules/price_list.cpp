#include "rules/price_list.hpp"

#include <algorithm>

#include "base/token_usage.hpp"

namespace starling {

const ModelPrices::Listed& ModelPrices::add(const std::string& name, const Listed& listed) {
  const Listed& kept = by_name_.emplace(name, listed).first->second;
  const Hits cache_write = std::max(highest_.of_cache_write(), kept.price.of_cache_write());
  highest_ = {.input = std::max(highest_.input, kept.price.input),
              .cached_input = std::max(highest_.cached_input, kept.price.cached_input),
              .output = std::max(highest_.output, kept.price.output)};
  if (cache_write != highest_.input) highest_.cache_write = cache_write;
  return kept;
}

const Price* ModelPrices::find(std::string_view model) const {
  if (const auto exact = by_name_.find(model); exact != by_name_.end()) return &exact->second.price;
  std::string name(model.substr(0, model_bytes_max));
  for (std::size_t bytes = name.size() + 1; bytes-- > 0;) {
    name.resize(bytes);
    name += '*';
    if (const auto found = by_name_.find(name); found != by_name_.end()) return &found->second.price;
  }
  return nullptr;
}

}  // namespace starling
