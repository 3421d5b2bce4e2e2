#include "strict/home_questions.hpp"

#include <algorithm>

namespace starling {

void HomeQuestions::add(const wire::Stake& stake, std::size_t home) {
  const auto latest = std::ranges::find(parts_.rbegin(), parts_.rend(), home, &Part::home);
  const bool has_room = latest != parts_.rend() && latest->stakes.size() < stakes_max;
  Part& part = has_room ? *latest : parts_.emplace_back(Part{.home = home});

  part.stakes.push_back(stake);
  part.wants.push_back(totals_.size());
  totals_.push_back(Homes::refusal);
}

std::size_t HomeQuestions::ask(wire::Claim question, bool is_repeated, ClaimSender& sender, Instant now,
                               Effects& effects) {
  if (now >= deadline_) return 0;

  std::size_t owed_count = 0;
  for (question.part = 0; question.part < parts_.size(); ++question.part) {
    Part& part = parts_[question.part];
    if (!part.is_owed) continue;

    question.stakes.assign(part.stakes.begin(), part.stakes.end());
    part.is_owed = sender.ask(question, part.home, is_repeated, now, effects);
    if (part.is_owed) ++owed_count;
  }
  return owed_count;
}

bool HomeQuestions::take(const wire::Claim& answer, std::size_t voter) {
  if (answer.part >= parts_.size()) return false;
  Part& part = parts_[answer.part];
  if (!part.is_owed || part.home != voter || answer.ceilings.size() != part.wants.size()) return false;

  part.is_owed = false;
  for (std::size_t i = 0; i < part.wants.size(); ++i) totals_[part.wants[i]] = answer.ceilings[i];
  return true;
}

}  // namespace starling
