/// The request that `starling verify` sends through the gateway, made from flags like those of curl.
#pragma once

#include <expected>
#include <string>
#include <vector>

#include "http/client.hpp"

namespace starling::cli {

struct CurlFlags {
  std::string url;
  std::string method;
  std::vector<std::string> headers;
  std::vector<std::string> data;
  std::vector<std::string> json;
  std::string user;
  std::vector<std::string> resolve;
  bool is_insecure = false;
  TlsFiles tls;
  double timeout_s = 30;
};

struct TestRequest {
  http::Url url;
  http::ClientOptions options;

  bool is_safe_to_repeat() const { return options.method == "GET" || options.method == "HEAD"; }
};

/// An error names the flag. It never repeats a header, a body or a query, because these may have secrets.
std::expected<TestRequest, std::string> read_test_request(const CurlFlags& flags);

}  // namespace starling::cli
