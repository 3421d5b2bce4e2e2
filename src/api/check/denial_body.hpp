/// Writes the body of a denial in the format that the client prefers.
///
/// The default is `{"message": ...}`. If `Accept` prefers `application/problem+json`, the body is a problem
/// document (RFC 9457, with the problem type of draft-ietf-httpapi-ratelimit-headers). Plain text is only for
/// clients that accept neither. The higher quality wins, then the type that `Accept` names more specifically,
/// then the first of these three; so "*/*" and a missing `Accept` give the message. A client that accepts
/// none of them also gets the message: the status already says that the request is denied.
#pragma once

#include <cstdint>
#include <span>

#include "frontend/policy_names.hpp"
#include "frontend/ranked_limits.hpp"
#include "http/handler.hpp"
#include "http/response.hpp"
#include "starling/request.hpp"

namespace starling::check {

enum class DenialForm : std::uint8_t { message, problem, text };

/// A malformed `Accept` field counts as no `Accept`.
DenialForm choose_denial_form(std::span<const http::Header> headers);

struct DenialBody {
  DenialForm form = DenialForm::message;
  /// Use Spinnaker's message, because its clients may look for it.
  bool as_spinnaker = false;
  /// `{"error": {"message": ..., "code": "rate_limit_exceeded"}}`, which clients of language models read.
  bool as_openai = false;
};

/// Writes body and Content-Type. The response must already have its status. For `DenialForm::problem`,
/// `names` must be assigned from the decision's limits.
void write_denial(const DenialBody& how, const Decision& decision, const RankedLimits& ranked,
                  const PolicyNames& names, http::Response& response);

}  // namespace starling::check
