/// Counts the costs of calls that are not exact: those that a gateway has estimated, and those of models
/// without a price. It keeps the last of these models for the advice.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace starling {

class CostWatch {
 public:
  static constexpr std::size_t models_max = 5;

  void on_estimated() { ++estimated_; }
  /// `model` may be any text, or empty. Returns it as it is shown.
  const std::string& on_unpriced(std::string_view model);
  /// The new rules may have the prices.
  void on_rules() { unpriced_models_.clear(); }

  std::uint64_t estimated() const { return estimated_; }
  /// As they are shown, the latest last.
  const std::vector<std::string>& unpriced_models() const { return unpriced_models_; }

 private:
  std::uint64_t estimated_ = 0;
  std::vector<std::string> unpriced_models_;
};

}  // namespace starling
