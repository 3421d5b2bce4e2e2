/// Copies of a request and of its decision. The originals are views that end with the call that has them.
#pragma once

#include <memory>
#include <vector>

#include "limiter/limiter.hpp"
#include "rules/sent_limit.hpp"

namespace starling {

/// Its views survive a move.
class KeptRequest {
 public:
  explicit KeptRequest(const Request& request);
  KeptRequest(KeptRequest&&) = default;
  KeptRequest& operator=(KeptRequest&&) = default;

  const Request& get() const { return request_; }
  std::size_t bytes_count() const {
    return texts_.size() + entries_.size() * sizeof(Entry) + descriptors_.size() * sizeof(Descriptor);
  }

 private:
  std::vector<char> texts_;
  std::vector<Entry> entries_;
  std::vector<Descriptor> descriptors_;
  std::vector<CallCost> costs_;
  std::shared_ptr<const SentLimit> sent_;
  Request request_;
};

/// The decision about a request that has waited. Its views survive a move, and a change of the rules.
class LateDecision {
 public:
  LateDecision(std::uint64_t number, KeptRequest request, const CountedDecision& decision,
               std::shared_ptr<const RuleSet> rules, WallTime at);

  std::uint64_t number() const { return number_; }  ///< as `CountedDecision::waiting` has told it
  const Request& request() const { return request_.get(); }
  const CountedDecision& decision() const { return decision_; }  ///< without `charges`
  const RuleSet& rules() const { return *rules_; }
  WallTime at() const { return at_; }

 private:
  std::uint64_t number_;
  KeptRequest request_;
  std::shared_ptr<const RuleSet> rules_;
  WallTime at_;
  std::vector<LimitStatus> limits_;
  std::vector<CounterId> counters_;
  std::vector<char> lease_;
  CountedDecision decision_;
};

}  // namespace starling
