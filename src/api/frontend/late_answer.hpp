/// The answer to a request that waits for its decision (`cluster/strict`).
///
/// An API makes it, because it knows how to write the answer. The transport keeps it for as long as the
/// client is there: to destroy it withdraws the request.
#pragma once

#include <cstdint>
#include <functional>
#include <string_view>
#include <utility>

#include "frontend/check_service.hpp"

namespace starling {

/// `Answer` refers to memory of the API, and is valid during the delivery.
template <class Answer>
class LateAnswer {
 public:
  using Write = std::function<Answer(const Request&, const Decision&)>;

  /// `service` must outlive this.
  LateAnswer(CheckService& service, std::uint64_t waiting, Write write)
      : service_(service), waiting_(waiting), write_(std::move(write)) {}
  ~LateAnswer() { service_.withdraw(waiting_); }
  LateAnswer(const LateAnswer&) = delete;
  LateAnswer& operator=(const LateAnswer&) = delete;

  /// Call it once. `take` gets the answer later, and may destroy this object.
  template <class Take>
  void deliver_to(Take take) {
    service_.await(waiting_,
                   [write = std::move(write_), take](const Request& request, const Decision& decision) {
                     take(write(request, decision));
                   });
  }

 private:
  CheckService& service_;
  std::uint64_t waiting_;
  Write write_;
};

using LateBytes = LateAnswer<std::string_view>;

}  // namespace starling
