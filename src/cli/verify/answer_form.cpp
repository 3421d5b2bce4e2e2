#include "cli/verify/answer_form.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <cctype>
#include <set>

namespace starling::cli {

std::string headers_with(const http::ClientResponse& response,
                         std::initializer_list<std::string_view> parts) {
  std::set<std::string> names;
  for (const auto& header : response.headers) {
    std::string lower = header.first;
    for (char& c : lower) c = static_cast<char>(std::tolower(static_cast<unsigned char>(c)));
    for (const std::string_view part : parts)
      if (lower.contains(part)) names.insert(header.first);
  }
  return fmt::format("{}", fmt::join(names, ", "));
}

bool may_be_cached(const http::ClientResponse& answer) {
  return answer.find("age") != nullptr || !headers_with(answer, {"x-cache", "cache-status"}).empty();
}

/// gRPC's status 8 is RESOURCE_EXHAUSTED, and 14 is Envoy's default for a denial.
bool has_form_of_denial(const http::ClientResponse& answer) {
  const std::string grpc = AnswerForm::of(answer).grpc_status;
  if (answer.status == 429 || answer.status == 403 || grpc == "8" || grpc == "14") return true;
  // Some sites deny with 503 on purpose, as nginx's own limits do.
  return (answer.status / 100 == 4 || answer.status == 503) &&
         !headers_with(answer, {"ratelimit", "retry-after"}).empty();
}

}  // namespace starling::cli
