/// The HTTP response to a check that waits for its decision (`cluster/strict`).
#pragma once

#include <functional>
#include <memory>
#include <utility>

#include "frontend/late_answer.hpp"
#include "http/response.hpp"

namespace starling::check {

class LateCheckResponse final : public http::LateResponse {
 public:
  using Answer = LateAnswer<http::Response&>;

  explicit LateCheckResponse(std::unique_ptr<Answer> answer) : answer_(std::move(answer)) {}

  void deliver_to(std::function<void(http::Response&)> take) override {
    answer_->deliver_to(std::move(take));
  }

 private:
  std::unique_ptr<Answer> answer_;
};

}  // namespace starling::check
