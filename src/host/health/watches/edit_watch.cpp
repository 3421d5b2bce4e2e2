#include "health/watches/edit_watch.hpp"

#include <fmt/format.h>

namespace starling {
namespace {

bool is_quick_to_compare(const RuleSet& set) {
  constexpr std::size_t items_max = 200;
  std::size_t items = 0;
  for (const Rule& rule : set.rules) {
    items += 1 + rule.overrides.size();
    if (items > items_max) return false;
  }
  return true;
}

std::string more_edits_text(std::size_t count) {
  return fmt::format("Edits of {} more rule(s) restart counts or change their unit.", count);
}

}  // namespace

void EditWatch::on_rules(std::shared_ptr<const RuleSet> rules) {
  latest_ = std::move(rules);
  if (compared_ == nullptr) compared_ = latest_;
  compare();
}

void EditWatch::compare() {
  if (job_.is_running() || compared_ == latest_) return;
  const bool is_quick = is_quick_to_compare(*compared_) && is_quick_to_compare(*latest_);
  auto find = [after = latest_, earlier = edits_, wall = Loop::wall()](const RuleSet& before) -> Edits {
    return std::make_shared<std::vector<RuleEdit>>(
        edits_after({.before = before, .after = *after}, *earlier, wall));
  };
  if (is_quick) return take(find(*std::exchange(compared_, latest_)));
  job_.start([this, find = std::move(find), before = compared_, after = latest_]() -> BackgroundJob::Sequel {
    return [this, after, edits = find(*before)] {
      auto old = std::exchange(compared_, after);
      if (dispose_) dispose_(std::move(old));
      take(edits);
      compare();
    };
  });
}

void EditWatch::take(Edits edits) {
  edits_.swap(edits);
  if (dispose_ && edits->size() > logged_max) dispose_(std::move(edits));
  std::size_t count = 0;
  for (const RuleEdit& edit : *edits_)
    if (edit.is_new && ++count <= logged_max) log_->warn({{"rule", edit.rule}}, "{}", edit.text);
  if (count > logged_max) log_->warn("{}", more_edits_text(count - logged_max));
}

std::vector<std::string> EditWatch::texts(WallTime wall) const {
  std::vector<std::string> lines;
  std::size_t count = 0;
  for (const RuleEdit& edit : *edits_)
    if (wall < edit.until && ++count <= listed_max) lines.push_back(edit.text);
  if (count > listed_max) lines.push_back(more_edits_text(count - listed_max));
  return lines;
}

}  // namespace starling
