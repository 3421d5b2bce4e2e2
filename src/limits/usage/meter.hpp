/// The algorithm of a limit: what its counts mean now, and when they leave room again.
///
/// Other code asks this type and does not compare algorithms. The arithmetic of each is in a file of its own.
#pragma once

#include <cstdint>

#include "counter/window.hpp"
#include "rules/rules.hpp"

namespace starling {

struct Account;
struct Balance;
class CounterTable;

class Meter {
 public:
  /// A fixed window, a calendar period, or calls at the same time.
  Meter() = default;
  /// Calendar periods do not slide. A rule that does may have one by a runtime override.
  Meter(Algorithm algorithm, LimitKind kind)
      : slides_(algorithm == Algorithm::sliding_window && kind == LimitKind::fixed) {}
  explicit Meter(const Bucket& bucket) : bucket_(bucket) {}
  static Meter sliding_if(bool slides) {
    return {slides ? Algorithm::sliding_window : Algorithm::fixed_window, LimitKind::fixed};
  }

  /// True if hits still count after the end of their window.
  bool reads_previous() const { return slides_ || is_bucket(); }
  bool slides() const { return slides_; }
  bool is_bucket() const { return bucket_.burst > 0; }
  const Bucket& bucket() const { return bucket_; }

  /// Turns what is booked in the two windows of `balance` into what is used at `wall`.
  void measure(const Account& account, WallTime wall, const CounterTable& counters, Balance& balance) const;
  /// Milliseconds, at least 1, until at most `wanted` hits are used, if none are added meanwhile.
  std::uint64_t wait_ms(const Account& account, const Balance& balance, Hits wanted, WallTime wall) const;

 private:
  Bucket bucket_;
  bool slides_ = false;
};

}  // namespace starling
