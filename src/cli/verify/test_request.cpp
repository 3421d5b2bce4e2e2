#include "cli/verify/test_request.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <cctype>
#include <fstream>
#include <sstream>

#include "base/base64.hpp"
#include "base/endpoint.hpp"
#include "base/shown_text.hpp"
#include "http/handler.hpp"

namespace starling::cli {
namespace {

/// A flood holds a copy of the request for each connection.
constexpr std::streamsize request_file_bytes_max = std::streamsize{256} * 1024;

constexpr http::Remedies gateway_remedies{
    .no_connection = "check the URL, and that the gateway runs",
    .no_tls = "check the URL's scheme and host, and --cacert",
    .no_http = "check the URL's scheme and port",
    .no_response = "check the gateway and its service, or raise --max-time"};

bool is_http_token(std::string_view text) {
  return !text.empty() && std::ranges::all_of(text, [](char c) {
    return std::isalnum(static_cast<unsigned char>(c)) != 0 ||
           std::string_view("!#$%&'*+-.^_`|~").contains(c);
  });
}

/// The lines of the file for `@FILE`, else the value itself.
std::expected<std::vector<std::string>, std::string> lines_given(std::string_view flag,
                                                                 const std::string& value) {
  if (!value.starts_with('@')) return std::vector{value};
  std::ifstream file(value == "@-" ? "/dev/stdin" : value.substr(1), std::ios::binary);
  std::string text(request_file_bytes_max + 1, '\0');
  file.read(text.data(), request_file_bytes_max + 1);
  if (!file.eof())
    return std::unexpected(fmt::format("{}: expected a readable file of at most {} KiB, found {}", flag,
                                       request_file_bytes_max / 1024, in_quotes(value.substr(1))));
  text.resize(static_cast<std::size_t>(file.gcount()));
  if (text.starts_with("\xEF\xBB\xBF")) text.erase(0, 3);
  if (text.starts_with("\xFF\xFE") || text.starts_with("\xFE\xFF")) {  // as PowerShell writes it
    const std::size_t size = text.erase(0, 2).size();
    if (2 * std::erase(text, '\0') != size ||
        std::ranges::any_of(text, [](unsigned char c) { return c > 127; }))
      return std::unexpected(fmt::format("{}: expected UTF-8, found UTF-16; save the file as UTF-8", flag));
  }
  std::ranges::replace(text, '\r', '\n');
  std::vector<std::string> lines;
  std::istringstream stream(text);
  for (std::string line; std::getline(stream, line);)
    if (!line.empty()) lines.push_back(line);
  return lines;
}

std::expected<http::Url, std::string> gateway_url(const std::string& text) {
  auto url = http::parse_url(text);
  if (url) return url;
  const bool has_password = text.substr(0, text.find_first_of("?#")).contains('@');
  return std::unexpected(fmt::format("URL: expected one like https://api.example.com/orders, but {}",
                                     has_password ? "it has a user; send a password with -u USER:PASSWORD"
                                                  : url.error().substr(url.error().rfind("': ") + 3)));
}

std::expected<void, std::string> add_request_header(std::string line, http::ClientOptions& options) {
  line.erase(line.find_last_not_of(" \t") + 1);
  line.erase(0, line.find_first_not_of(" \t"));
  if (line.empty() || line.starts_with('#')) return {};
  const std::size_t colon = line.find(':');
  const std::string name = line.substr(0, colon);
  if (colon == std::string::npos || !is_http_token(name) || line.find_first_of("\r\n") != std::string::npos)
    return std::unexpected<std::string>(
        "-H: expected 'Name: value' on one line, or @FILE, found something else");
  if (http::equals_ignoring_case(name, "content-length") ||
      http::equals_ignoring_case(name, "transfer-encoding"))
    return std::unexpected(fmt::format("-H: expected no {}, because it follows from -d; leave it out", name));
  options.headers.emplace_back(name,
                               line.substr(std::min(line.find_first_not_of(" \t", colon + 1), line.size())));
  return {};
}

/// curl ignores an entry for another host. Here the wrong replica would pass for the tested one.
std::expected<std::string, std::string> resolved_address(const std::vector<std::string>& entries,
                                                         const http::Url& url) {
  for (const std::string& entry : entries)
    for (const std::string& host : {url.host, std::string("*")}) {
      const std::string head = fmt::format("{}:{}:", host, url.port);
      if (!http::equals_ignoring_case(entry.substr(0, head.size()), head)) continue;
      std::string address = entry.substr(head.size());
      std::erase_if(address, [](char c) { return c == '[' || c == ']'; });
      if (Address::parse(address)) return address;
    }
  if (entries.empty()) return {};
  return std::unexpected(fmt::format("--resolve: expected {}:{}: and one address, found {}", url.host,
                                     url.port, in_quotes(entries.front())));
}

std::expected<void, std::string> add_request_body(const CurlFlags& flags, http::ClientOptions& options) {
  const bool is_json = !flags.json.empty();
  for (const std::string& part : is_json ? flags.json : flags.data) {
    const auto lines = lines_given(is_json ? "--json" : "-d", part);
    if (!lines) return std::unexpected(lines.error());
    if (!options.body.empty() && !is_json) options.body += '&';
    for (const std::string& line : *lines) options.body += line;
    if (!options.has_header("Content-Type"))
      options.headers.emplace_back("Content-Type",
                                   is_json ? "application/json" : "application/x-www-form-urlencoded");
  }
  if (is_json && !options.has_header("Accept")) options.headers.emplace_back("Accept", "application/json");
  return {};
}

}  // namespace

std::expected<TestRequest, std::string> read_test_request(const CurlFlags& flags) {
  const auto url = gateway_url(flags.url);
  if (!url) return std::unexpected(url.error());
  http::ClientOptions options{.method = flags.method,
                              .tls = {.paths = flags.tls, .trusts_all = flags.is_insecure},
                              .remedies = gateway_remedies};
  options.connect_timeout = std::chrono::seconds(10);
  options.total_timeout = std::chrono::milliseconds(static_cast<std::int64_t>(flags.timeout_s * 1000));
  if (options.method.empty()) options.method = flags.data.empty() && flags.json.empty() ? "GET" : "POST";
  if (!is_http_token(options.method))
    return std::unexpected<std::string>("-X: expected a method such as POST, found something else");
  for (const std::string& header : flags.headers) {
    const auto lines = lines_given("-H", header);
    if (!lines) return std::unexpected(lines.error());
    for (const std::string& line : *lines)
      if (const auto added = add_request_header(line, options); !added) return std::unexpected(added.error());
  }
  if (const auto added = add_request_body(flags, options); !added) return std::unexpected(added.error());
  if (!flags.user.empty() && !flags.user.contains(':'))
    return std::unexpected<std::string>("-u: expected USER:PASSWORD, found no colon");
  if (!flags.user.empty() && !options.has_header("Authorization"))
    options.headers.emplace_back("Authorization", "Basic " + standard_base64(flags.user));
  const auto address = resolved_address(flags.resolve, *url);
  if (!address) return std::unexpected(address.error());
  options.connect_to = *address;
  return TestRequest{.url = *url, .options = std::move(options)};
}

}  // namespace starling::cli
