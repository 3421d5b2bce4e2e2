/// Makes the names of limits that clients see. They are the same in RateLimit-Policy, RateLimit and problem
/// documents.
///
/// A limit has the name of its rule. If several limits of the rule apply, the window is added: "login-60s",
/// "plan-month". If the name is still not unique, because two descriptors of the request match the same
/// limit, a number is added: "login-60s-2". Structured fields accept only printable ASCII, so other bytes are
/// percent-encoded.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>

#include "starling/request.hpp"

namespace starling {

inline constexpr std::size_t policy_name_bytes_max = 64;  ///< of a rule's name; longer ones are cut

/// Use one object for all responses: then names need no allocation once its buffer has grown. Names are made
/// on first use, because most responses use cached texts (`rate_limit_headers.hpp`).
class PolicyNames {
 public:
  /// Sets the limits to name; unlimited ones get no name. `limits` must not change while names are used.
  void assign(std::span<const LimitStatus> limits);

  /// `limit` must be an element of the assigned limits. The name is valid until the next `assign`.
  std::string_view of(const LimitStatus& limit) const {
    if (!made_) make();
    return at(static_cast<std::size_t>(&limit - limits_.data()));
  }
  /// True if the name needs no escaping between double quotes.
  bool is_quotable(const LimitStatus& limit) const {
    if (!made_) make();
    return places_[static_cast<std::size_t>(&limit - limits_.data())].quotable;
  }

 private:
  struct Place {
    std::size_t begin = 0;
    std::size_t bytes = 0;
    bool quotable = true;
  };

  std::string_view at(std::size_t i) const {
    return std::string_view(bytes_).substr(places_[i].begin, places_[i].bytes);
  }
  bool is_taken(std::size_t i) const;
  void make() const;

  std::span<const LimitStatus> limits_;
  mutable bool made_ = true;  ///< the members below have the names of `limits_`
  mutable std::string bytes_;
  mutable std::array<Place, limits_per_request_max> places_{};
};

}  // namespace starling
