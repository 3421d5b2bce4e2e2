#include "frontend/rls_decider.hpp"

#include <exception>

namespace starling {

RlsDecider::Outcome RlsDecider::fail(std::string_view what) {
  service_.on_failure(what);
  ++failures_;
  error_ = "the request could not be decided; the node's log says why";
  return Outcome::failed;
}

RlsDecider::Outcome RlsDecider::decide() {
  auto request = request_.read(use_);
  if (!request) {
    error_ = std::move(request.error());
    return Outcome::invalid;
  }
  try {
    waiting_ = 0;
    const Decision decision =
        use_ == RlsUse::report ? service_.decide(*request) : service_.decide_or_wait(*request, waiting_);
    if (waiting_ != 0) return Outcome::waits;
    if (use_ == RlsUse::report)
      answer_.assign({}, 0, service_.decided_at());  // a report is always accepted, also beyond the limit
    else
      answer_.assign(decision, request_.descriptors_count(), service_.decided_at());
  } catch (const std::exception& error) {
    return fail(error.what());
  } catch (...) {
    return fail("unknown exception");
  }
  return Outcome::answered;
}

}  // namespace starling
