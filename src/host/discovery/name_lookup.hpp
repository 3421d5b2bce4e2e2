/// The DNS lookup of one name in one round: which full name (with a search domain) is queried now, and the
/// answers about its IPv4 and IPv6 addresses.
///
/// The first full name with an address of either family ends the search for both families. If a full name
/// does not exist or has no address, the next one is queried. If no server answers, the search ends too: this
/// full name may be the right one, and the same name in a later domain could be a different host.
#pragma once

#include <ares.h>
#include <sys/socket.h>

#include <cstddef>
#include <string>
#include <utility>
#include <vector>

namespace starling {

class NameLookup {
 public:
  /// `full_names`: at least one, in the order of the search.
  NameLookup(std::size_t neighbor, std::vector<std::string> full_names)
      : neighbor_(neighbor), full_names_(std::move(full_names)) {}

  std::size_t neighbor() const { return neighbor_; }
  const std::string& full_name() const { return full_names_[step_]; }
  /// Index of the full name that is queried now. Answers about an earlier one are ignored.
  std::size_t step() const { return step_; }

  void on_answer(int family, int status) { answer(family) = Answer{.status = status, .is_in = true}; }

  /// Moves on to the next full name if this one has no addresses. Returns true if it must be queried now.
  bool go_on() {
    if (!is_unknown_here() || step_ + 1 == full_names_.size()) return false;
    exists_ = exists();
    ++step_;
    a_ = aaaa_ = Answer{};
    return true;
  }
  /// True if no answer is missing that matters. Call `go_on` first.
  bool is_settled() const { return (a_.is_in && aaaa_.is_in) || is_unknown_here(); }

  /// After the search: no full name has an address, according to the answers.
  bool is_unknown() const { return is_unknown_here(); }
  /// At least one full name exists, perhaps without an address.
  bool exists() const { return exists_ || a_.status == ARES_ENODATA || aaaa_.status == ARES_ENODATA; }
  int status(int family) const { return family == AF_INET ? a_.status : aaaa_.status; }

 private:
  struct Answer {
    int status = ARES_ETIMEOUT;  ///< stays if the round ends without an answer
    bool is_in = false;
  };

  static bool is_none(const Answer& answer) {
    return answer.status == ARES_ENOTFOUND || answer.status == ARES_ENODATA;
  }
  /// NXDOMAIN applies to all records of a name (RFC 8020). So after NXDOMAIN for A, the answer for AAAA need
  /// not be awaited; some servers never send it. The reverse does not hold: some servers answer NXDOMAIN for
  /// AAAA although there is an A record (RFC 4074 section 4.2).
  bool is_unknown_here() const {
    return a_.status == ARES_ENOTFOUND ? is_none(aaaa_) || !aaaa_.is_in : is_none(a_) && is_none(aaaa_);
  }
  Answer& answer(int family) { return family == AF_INET ? a_ : aaaa_; }

  std::size_t neighbor_;
  std::vector<std::string> full_names_;
  std::size_t step_ = 0;
  bool exists_ = false;
  Answer a_;
  Answer aaaa_;
};

}  // namespace starling
