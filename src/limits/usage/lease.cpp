#include "usage/lease.hpp"

#include <array>
#include <cstddef>
#include <cstring>
#include <span>

#include "base/base64.hpp"
#include "counter/window.hpp"
#include "rules/limit_window.hpp"

namespace starling {
namespace {

constexpr std::uint64_t format = 1;
constexpr std::size_t lease_bytes_max = Lease::text_bytes_max / 4 * 3;

/// Little endian numbers of a fixed size.
class LeaseWriter {
 public:
  void number(std::uint64_t value, std::size_t bytes) {
    for (std::size_t i = 0; i < bytes && size_ < bytes_.size(); ++i)
      bytes_[size_++] = static_cast<std::byte>(value >> (8 * i) & 0xFF);
  }
  std::span<const std::byte> written() const { return std::span(bytes_).first(size_); }

 private:
  std::array<std::byte, lease_bytes_max> bytes_;
  std::size_t size_ = 0;
};

class LeaseReader {
 public:
  explicit LeaseReader(std::span<const std::byte> bytes) : rest_(bytes) {}
  std::uint64_t number(std::size_t bytes) {
    if (rest_.size() < bytes) {
      is_whole_ = false;
      return 0;
    }
    std::uint64_t value = 0;
    for (std::size_t i = 0; i < bytes; ++i) value |= std::to_integer<std::uint64_t>(rest_[i]) << (8 * i);
    rest_ = rest_.subspan(bytes);
    return value;
  }
  bool is_complete() const { return is_whole_ && rest_.empty(); }
  bool is_whole() const { return is_whole_; }

 private:
  std::span<const std::byte> rest_;
  bool is_whole_ = true;
};

constexpr std::size_t check_bytes = 4;

bool is_length(std::uint64_t seconds) {
  return seconds >= window_s_min && seconds <= window_s_max;
}

}  // namespace

void Lease::write(const KeyedHash& hash, std::string& out) const {
  LeaseWriter bytes;
  bytes.number(format, 1);
  bytes.number(lender.value, 8);
  bytes.number(number, 6);
  bytes.number(taken_s, 5);
  bytes.number(lease_s, 4);
  bytes.number(has_slots ? 1 : 0, 1);
  for (const LeasedBudget& budget : budgets) {
    bytes.number(budget.rule, 8);
    bytes.number(budget.caller, 8);
    bytes.number(budget.lease_s, 4);
    bytes.number(static_cast<std::uint64_t>(budget.unit) << 4 | budget.limits_count, 2);
    for (const LeasedLimit& limit : budget.limits()) {
      bytes.number(limit.window_s, 4);
      bytes.number(limit.requests, 5);
      if (period_of_window(limit.window_s) != Period::none) bytes.number(limit.began_s, 5);
    }
  }
  bytes.number(hash(bytes.written()), check_bytes);
  write_base64(bytes.written(), out);
}

bool Lease::read(std::string_view text, const KeyedHash& hash) {
  budgets.clear();
  std::array<std::byte, lease_bytes_max> decoded;
  const std::size_t size = text.size() > text_bytes_max ? 0 : read_base64(text, decoded);
  if (size < check_bytes) return false;
  const std::span<const std::byte> all = std::span<const std::byte>(decoded).first(size);
  const std::span<const std::byte> content = all.first(size - check_bytes);
  LeaseReader check(all.last(check_bytes));
  if (check.number(check_bytes) != (hash(content) & 0xFFFF'FFFF)) return false;
  LeaseReader bytes(content);
  if (bytes.number(1) != format) return false;
  lender = OriginId{bytes.number(8)};
  number = bytes.number(6);
  taken_s = bytes.number(5);
  lease_s = static_cast<std::uint32_t>(bytes.number(4));
  has_slots = bytes.number(1) != 0;
  while (bytes.is_whole() && !bytes.is_complete() && budgets.size() < budgets_max) {
    LeasedBudget& budget = budgets.emplace_back();
    budget.rule = bytes.number(8);
    budget.caller = bytes.number(8);
    budget.lease_s = static_cast<std::uint32_t>(bytes.number(4));
    const std::uint64_t unit_and_count = bytes.number(2);
    budget.unit = static_cast<LimitUnit>(unit_and_count >> 4);
    if (unit_and_count >> 4 >= limit_unit_names.size() || !is_length(budget.lease_s)) return false;
    for (std::uint64_t i = 0; i < (unit_and_count & 0xF); ++i) {
      const auto window_s = static_cast<std::uint32_t>(bytes.number(4));
      const Hits requests = bytes.number(5);
      const bool has_period = period_of_window(window_s) != Period::none;
      budget.add({.requests = requests, .window_s = window_s, .began_s = has_period ? bytes.number(5) : 0});
      if (!is_length(window_s)) return false;
    }
  }
  return bytes.is_complete() && lender != OriginId{} && is_length(lease_s);
}

}  // namespace starling
