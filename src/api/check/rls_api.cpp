#include "check/rls_api.hpp"

#include "check/late_check_response.hpp"
#include "check/rls_json.hpp"

namespace starling::check {

std::size_t RlsApi::body_bytes_max(const http::RequestView& request) const {
  return request.method == "POST" ? rls_message_bytes_max : 0;
}

void RlsApi::on_request(const http::RequestView& request, http::Response& response) {
  try {
    answer(request, response);
  } catch (...) {
    answers_.add(500);  // the server responds with 500 to an exception
    throw;
  }
  if (!response.is_deferred()) answers_.add(response.status());
}

void RlsApi::answer(const http::RequestView& request, http::Response& response) {
  if (request.method != "POST") {
    response.set_message(405, "expected POST").add_header("Allow", "POST");
    return;
  }
  if (const auto read = read_rls_json(request.body, arena_, decider_.begin()); !read) {
    response.set_message(400, read.error());
    return;
  }
  switch (decider_.decide()) {
    case RlsDecider::Outcome::invalid:
      response.set_message(400, decider_.error());
      return;
    case RlsDecider::Outcome::failed:
      response.set_message(500, decider_.error());
      return;
    case RlsDecider::Outcome::waits:
      return response.defer(
          std::make_shared<LateCheckResponse>(decider_.later<http::Response&>([this]() -> http::Response& {
            late_.clear();
            write(late_);
            answers_.add(late_.status());
            return late_;
          })));
    case RlsDecider::Outcome::answered:
      break;
  }
  write(response);
}

void RlsApi::write(http::Response& response) const {
  const RlsAnswer& answer = decider_.answer();
  response.add_header("Content-Type", "application/json");
  if (answer.overall() == RlsCode::over_limit) {
    response.set_status(429);
    if (answer.retry_after_s() > 0) response.add_header("Retry-After", answer.retry_after_s());
  }
  append_rls_json(response.body(), answer);
  response.set_lease(decider_.lease());
}

}  // namespace starling::check
