#include "check/denial_body.hpp"

#include <array>
#include <iterator>
#include <string>

#include "base/format.hpp"
#include "base/json_text.hpp"
#include "check/accept.hpp"
#include "frontend/denial_reason.hpp"
#include "frontend/openai_error.hpp"
#include "frontend/rate_limit_headers.hpp"

namespace starling::check {
namespace {

constexpr std::array offers{
    MediaType{"application", "json"},
    MediaType{"application", "problem+json"},
    MediaType{"text", "plain"},
};

constexpr std::string_view spinnaker_message = "Rate capacity exceeded";

bool more_welcome(const Welcome& a, const Welcome& b) {
  return a.quality != b.quality ? a.quality > b.quality : a.specificity > b.specificity;
}

constexpr HeaderName content_type("Content-Type");

void append_reason(std::string& out, const DenialBody& how, const Decision& decision,
                   const LimitStatus* tightest) {
  if (how.as_spinnaker && decision.message.empty())
    out += spinnaker_message;
  else
    append_denial_reason(out, decision, tightest);
}

void append_violated(std::string& out, const RankedLimits& ranked, const PolicyNames& names) {
  // List only the limits that the headers list.
  std::size_t told_count = 0;
  bool first = true;
  for (const LimitStatus* limit : ranked.all()) {
    if (told_count++ == policies_per_answer_max) return;
    if (!denies(*limit)) continue;
    if (!first) out += ',';
    first = false;
    append_json_string(out, names.of(*limit));
  }
}

}  // namespace

DenialForm choose_denial_form(std::span<const http::Header> headers) {
  std::array<Welcome, offers.size()> welcomes{};
  for (const http::Header& header : headers)
    if (http::equals_ignoring_case(header.name, "accept") && !read_accept(header.value, offers, welcomes))
      return DenialForm::message;
  const auto& [message, problem, text] = welcomes;
  if (problem.quality > 0 && more_welcome(problem, message)) return DenialForm::problem;
  if (text.quality > 0 && message.quality == 0) return DenialForm::text;
  return DenialForm::message;
}

void write_denial(const DenialBody& how, const Decision& decision, const RankedLimits& ranked,
                  const PolicyNames& names, http::Response& response) {
  std::string& out = response.body();
  const LimitStatus* tightest = ranked.tightest();
  switch (how.form) {
    case DenialForm::message:
      response.add(content_type, "application/json");
      if (how.as_openai)
        return append_openai_error(out, decision, tightest, how.as_spinnaker ? spinnaker_message : "");
      out += std::string_view(R"({"message":")");
      append_reason(out, how, decision, tightest);
      out += '"';
      out += '}';
      return;
    case DenialForm::problem:
      response.add_header("Content-Type", "application/problem+json");
      fmt::format_to(std::back_inserter(out),
                     R"({{"type":"https://iana.org/assignments/http-problem-types#quota-exceeded",)"
                     R"("title":"The request exceeds its quota","status":{},"detail":")",
                     response.status());
      append_reason(out, how, decision, tightest);
      out += R"(","violated-policies":[)";
      append_violated(out, ranked, names);
      out += "]}";
      return;
    case DenialForm::text:
      response.add_header("Content-Type", "text/plain; charset=utf-8");
      if (decision.message.empty()) append_reason(out, how, decision, tightest);
      out.append(decision.message).append("\n");
      return;
  }
}

}  // namespace starling::check
