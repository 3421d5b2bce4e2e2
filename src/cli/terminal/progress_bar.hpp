/// A progress bar on stderr. It appears only on a terminal, and only when the work takes longer than 700 ms.
#pragma once

#include <chrono>

namespace starling::cli {

class ProgressBar {
 public:
  ProgressBar();
  ~ProgressBar() { clear(); }
  ProgressBar(const ProgressBar&) = delete;
  ProgressBar& operator=(const ProgressBar&) = delete;

  /// `share`: the part of the work that is done, in [0, 1].
  void show(double share);
  /// Removes the bar, so that other text can be printed.
  void clear();

 private:
  bool is_terminal_;
  bool drawn_ = false;
  std::chrono::steady_clock::time_point shown_at_ = std::chrono::steady_clock::now();
};

}  // namespace starling::cli
