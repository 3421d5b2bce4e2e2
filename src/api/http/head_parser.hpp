/// Parses a complete request head (request line and headers) with llhttp.
///
/// This is a pure function: the connection finds the end of the head first (see head_scanner.hpp) and passes
/// it in one piece, so no parser state is kept between two reads. llhttp applies the rules for message
/// framing (Content-Length, Transfer-Encoding, Connection). What it accepts too generously is refused here:
/// names that are not tokens ("Content-Length : 5"), unknown framing, and HTTP/1.1 without exactly one Host.
#pragma once

#include <optional>
#include <span>
#include <string_view>

#include "http/counters.hpp"
#include "http/handler.hpp"

namespace starling::http {

/// Fills `request`, which must be empty. Its views point into `head`, and its headers are stored in
/// `headers`; more headers than fit there are an error. `head` ends with its blank line. Upgrade and Expect
/// are ignored here; connection.cpp evaluates Expect when the handler wants the body.
std::optional<HeadError> parse_head(std::string_view head, std::span<Header> headers, RequestView& request);

}  // namespace starling::http
