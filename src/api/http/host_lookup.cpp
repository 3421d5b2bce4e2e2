#include "http/host_lookup.hpp"

#include <ares.h>
#include <fmt/format.h>
#include <netdb.h>
#include <poll.h>
#include <uv.h>

#include <algorithm>
#include <cstring>
#include <optional>

namespace starling::http {
namespace {

constexpr std::size_t addresses_max = 16;  ///< of one host name and family; further ones are not tried
constexpr int dns_try_ms = 1'000;          ///< for the first attempt; c-ares doubles it for each further one

using std::chrono::milliseconds;
using std::chrono::steady_clock;

/// The answer for one address family. A and AAAA are two requests: with AF_UNSPEC, c-ares 1.18 can send a new
/// query while its channel is destroyed.
struct FamilyAnswer {
  bool done = false;
  int status = ARES_SUCCESS;
  std::vector<sockaddr_storage> addresses;
};

void on_answer(void* argument, int status, int /*timeouts*/, ares_addrinfo* found) {
  FamilyAnswer& answer = *static_cast<FamilyAnswer*>(argument);
  answer.done = true;
  answer.status = status;
  if (found == nullptr) return;
  for (const ares_addrinfo_node* next = found->nodes;
       next != nullptr && answer.addresses.size() < addresses_max; next = next->ai_next) {
    sockaddr_storage address{};
    std::memcpy(&address, next->ai_addr, std::min<std::size_t>(next->ai_addrlen, sizeof address));
    answer.addresses.push_back(address);
  }
  ares_freeaddrinfo(found);
}

/// The sockets of a channel and what it waits for on each.
using Sockets = std::vector<pollfd>;

void on_socket_state(void* data, ares_socket_t socket, int readable, int writable) {
  Sockets& sockets = *static_cast<Sockets*>(data);
  std::erase_if(sockets, [socket](const pollfd& each) { return each.fd == socket; });
  if (readable != 0 || writable != 0)
    sockets.push_back(
        {socket, static_cast<short>((readable != 0 ? POLLIN : 0) | (writable != 0 ? POLLOUT : 0)), 0});
}

/// Waits for the DNS servers, at most for `left`. Takes a copy, because processing changes the sockets.
void wait(ares_channel channel, Sockets polled, milliseconds left) {
  timeval most{static_cast<time_t>(left.count() / 1000),
               static_cast<suseconds_t>(left.count() % 1000 * 1000)};
  timeval next{};
  const timeval* until = ares_timeout(channel, &most, &next);
  const auto wait_ms = static_cast<int>(until->tv_sec * 1000 + until->tv_usec / 1000 + 1);
  poll(polled.data(), polled.size(), wait_ms);
  if (polled.empty()) return ares_process_fd(channel, ARES_SOCKET_BAD, ARES_SOCKET_BAD);
  for (const pollfd& socket : polled) {
    const bool failed = (socket.revents & (POLLERR | POLLHUP)) != 0;
    ares_process_fd(channel, failed || (socket.revents & POLLIN) != 0 ? socket.fd : ARES_SOCKET_BAD,
                    (socket.revents & POLLOUT) != 0 ? socket.fd : ARES_SOCKET_BAD);
  }
}

std::optional<sockaddr_storage> numeric(const std::string& host, std::uint16_t port) {
  sockaddr_storage address{};
  if (uv_ip4_addr(host.c_str(), port, reinterpret_cast<sockaddr_in*>(&address)) == 0) return address;
  if (uv_ip6_addr(host.c_str(), port, reinterpret_cast<sockaddr_in6*>(&address)) == 0) return address;
  return std::nullopt;
}

/// The search domains of the system, if the root is among them, and then without it. systemd-resolved writes
/// `search .`, of which c-ares before 1.20 makes a malformed name that ends the search.
std::optional<std::vector<std::string>> domains_without_root() {
  ares_channel channel = nullptr;
  ares_options saved{};
  if (ares_init_options(&channel, &saved, 0) != ARES_SUCCESS) return std::nullopt;
  int mask = 0;
  std::vector<std::string> domains;
  if (ares_save_options(channel, &saved, &mask) == ARES_SUCCESS && saved.ndomains > 0)
    domains.assign(saved.domains, saved.domains + saved.ndomains);
  ares_destroy_options(&saved);
  ares_destroy(channel);
  if (std::erase(domains, ".") == 0) return std::nullopt;
  return domains;
}

}  // namespace

std::expected<std::vector<sockaddr_storage>, std::string> find_host(const std::string& host,
                                                                    std::uint16_t port,
                                                                    milliseconds timeout) {
  if (const auto address = numeric(host, port)) return std::vector{*address};
  // Always the loopback (RFC 6761, section 6.3), also in a container image without /etc/hosts.
  if (host == "localhost") return std::vector{*numeric("127.0.0.1", port), *numeric("::1", port)};

  std::string hosts_then_dns = "fb";
  ares_options options{};
  options.timeout = dns_try_ms;
  options.lookups = hosts_then_dns.data();
  Sockets sockets;
  options.sock_state_cb = on_socket_state;
  options.sock_state_cb_data = &sockets;
  ares_channel channel = nullptr;
  int given = ARES_OPT_TIMEOUTMS | ARES_OPT_LOOKUPS | ARES_OPT_SOCK_STATE_CB;
  auto domains = domains_without_root();
  std::vector<char*> searched;
  if (domains) {
    for (std::string& domain : *domains) searched.push_back(domain.data());
    options.domains = searched.data();
    options.ndomains = static_cast<int>(searched.size());
    given |= ARES_OPT_DOMAINS;
  }
  if (const int status = ares_init_options(&channel, &options, given); status != ARES_SUCCESS)
    return std::unexpected<std::string>(ares_strerror(status));

  FamilyAnswer v4;
  FamilyAnswer v6;
  const std::string service = std::to_string(port);
  const auto ask = [&](int family, FamilyAnswer& answer) {
    ares_addrinfo_hints hints{};
    hints.ai_flags = ARES_AI_NUMERICSERV | ARES_AI_NOSORT;
    hints.ai_family = family;
    hints.ai_socktype = SOCK_STREAM;
    ares_getaddrinfo(channel, host.c_str(), service.c_str(), &hints, on_answer, &answer);
  };
  ask(AF_INET, v4);
  ask(AF_INET6, v6);
  const auto deadline = steady_clock::now() + timeout;
  bool timed_out = false;
  while (!(v4.done && v6.done) && !timed_out) {
    const auto left = std::chrono::ceil<milliseconds>(deadline - steady_clock::now());
    timed_out = left <= milliseconds::zero();
    if (!timed_out) wait(channel, sockets, left);
  }
  ares_destroy(channel);  // calls `on_answer` for what is still open

  std::vector<sockaddr_storage> found = std::move(v4.addresses);
  found.insert(found.end(), v6.addresses.begin(), v6.addresses.end());
  if (!found.empty()) return found;
  if (timed_out)
    return std::unexpected(fmt::format("no answer within {} ms; check the DNS server", timeout.count()));
  return std::unexpected<std::string>(ares_strerror(v4.status != ARES_SUCCESS ? v4.status : v6.status));
}

}  // namespace starling::http
