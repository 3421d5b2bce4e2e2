#include "health/watches/cost_watch.hpp"

#include <utility>

#include "base/shown_text.hpp"

namespace starling {

const std::string& CostWatch::on_unpriced(std::string_view model) {
  std::string text = model.empty() ? "(no `model` in the report)" : in_quotes(model);
  std::erase(unpriced_models_, text);
  if (unpriced_models_.size() == models_max) unpriced_models_.erase(unpriced_models_.begin());
  return unpriced_models_.emplace_back(std::move(text));
}

}  // namespace starling
