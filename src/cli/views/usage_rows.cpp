#include "cli/views/usage_rows.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <utility>

namespace starling::cli {
namespace {

constexpr std::array own_usage_members{"principal", "key",       "amount", "used",     "charged",
                                       "refunded",  "corrected", "limit",  "remaining"};

std::size_t bytes_of_row(const std::string& row) {
  constexpr std::size_t allocation_bytes = 16;
  return sizeof(std::string) + row.size() + allocation_bytes;
}

/// Removes the last line of `text`, and returns it.
std::string_view take_last_line(std::string_view& text) {
  const std::size_t end = text.rfind('\n');
  return std::exchange(text, text.substr(0, end)).substr(end + 1);
}

}  // namespace

std::string usage_name_of(const Json& row) {
  return member_of(row, "principal").is_string() ? text_of(row, "principal", "(all)")
                                                 : "#" + text_of(row, "key");
}

void UsageRows::add(Json row) {
  const std::array<std::string, 2> in_order{usage_name_of(row), text_of(row, "key")};
  std::string text =
      fmt::format("{}\n{}\n{}\n{}", text_of(row, "rule", ""), text_of(row, "per"), in_order[0], in_order[1]);
  if (text < from_ || (below_ && text >= *below_)) return;
  Json values = Json::array();
  for (const char* name : own_usage_members) {
    const auto found = row.find(name);
    values.push_back(found == row.end() ? Json() : std::exchange(*found, Json()));
  }
  // Name and key are most of a row, so 0 stands for their copy in the order.
  for (std::size_t i = 0; i < in_order.size(); ++i)
    if (values[i] == in_order[i]) values[i] = 0;
  const auto [shape, is_new] = shape_numbers_.try_emplace(row.dump(), shapes_.size());
  if (is_new) shapes_.push_back(std::move(row));
  values.push_back(shape->second);
  text.append(1, '\0').append(values.dump());
  bytes_ += bytes_of_row(rows_.emplace_back(text));
  if (bytes_ > bytes_max_ && rows_.size() > 1) drop_last_quarter();
}

void UsageRows::drop_last_quarter() {
  const auto first = rows_.begin() + static_cast<std::ptrdiff_t>(rows_.size() * 3 / 4);
  std::nth_element(rows_.begin(), first, rows_.end());
  below_ = first->substr(0, first->find('\0'));
  for (auto row = first; row != rows_.end(); ++row) bytes_ -= bytes_of_row(*row);
  rows_.erase(first, rows_.end());
}

bool UsageRows::take(const std::function<bool(const Json&)>& visit) {
  std::sort(rows_.begin(), rows_.end());
  for (const std::string_view text : rows_) {
    std::string_view order = text.substr(0, text.find('\0'));
    Json values = Json::parse(text.substr(order.size() + 1));
    for (const std::size_t i : {1U, 0U})
      if (const std::string_view copy = take_last_line(order); values[i] == 0) values[i] = copy;
    Json& row = shapes_[values.back().get<std::size_t>()];
    for (std::size_t i = 0; i < own_usage_members.size(); ++i)
      if (const auto found = row.find(own_usage_members[i]); found != row.end())
        *found = std::move(values[i]);
    if (!visit(row)) return false;
  }
  rows_.clear();
  bytes_ = 0;
  if (!below_ || *below_ == from_) return false;
  from_ = *std::exchange(below_, std::nullopt);
  return true;
}

}  // namespace starling::cli
