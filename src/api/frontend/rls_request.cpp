#include "frontend/rls_request.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "frontend/rls_unit.hpp"

namespace starling {
namespace {

/// Initial capacity; Envoy's requests rarely have more entries.
constexpr std::size_t usual_entries_count = 64;

tl::unexpected<std::string> fail(std::string message) {
  return tl::unexpected<std::string>(std::move(message));
}

}  // namespace

RlsRequest::RlsRequest() {
  entries_.reserve(usual_entries_count);
}

void RlsRequest::clear() {
  domain_ = {};
  hits_addend_ = 0;
  descriptors_count_ = 0;
  entries_.clear();
  too_many_descriptors_ = false;
  overfull_.reset();
}

void RlsRequest::begin_descriptor() {
  if (descriptors_count_ == parts_.size()) {
    too_many_descriptors_ = true;
    return;
  }
  parts_[descriptors_count_++] = Part{.entries_begin = entries_.size()};
}

void RlsRequest::add_entry(std::string_view key, std::string_view value) {
  if (too_many_descriptors_) return;
  Part& part = descriptor();
  if (part.entries_count == rls_entries_max) {
    if (!overfull_) overfull_ = descriptors_count_ - 1;
    return;
  }
  entries_.push_back({.key = key, .value = value});
  ++part.entries_count;
}

RlsRequest::Override& RlsRequest::limit() {
  Part& part = descriptor();
  if (!part.limit) part.limit = Override{};  // clang 14 does not compile emplace() of a nested class
  return *part.limit;
}

std::uint64_t& RlsRequest::hits() {
  Part& part = descriptor();
  if (!part.hits) part.hits.emplace(0);
  return *part.hits;
}

std::optional<std::uint64_t> RlsRequest::hits_of(const Part& part, RlsUse use) const {
  if (use == RlsUse::look) return 0;
  if ((use == RlsUse::report || part.gives_back) && !part.hits) return std::max(hits_addend_, 1U);
  return part.hits;
}

bool RlsRequest::take_lease(const Part& part) {
  if (part.entries_count != 1 && part.entries_count != 2) return false;
  const Entry& entry = entries_[part.entries_begin];
  if (entry.key != lease_name) return false;
  if (part.entries_count == 2) {
    const Entry& usage = entries_[part.entries_begin + 1];
    if (usage.key != usage_name) return false;
    report_ = parse_call_report(usage.value);
    read_call_report(entry.key, entry.value, report_);
    has_usage_ = true;
    return true;
  }
  report_.lease = entry.value;
  if (part.hits.value_or(0) > 0 && report_.costs_count < report_.costs.size())
    report_.costs[report_.costs_count++] = {.hits = *part.hits, .is_refund = part.gives_back};
  return true;
}

tl::expected<Request, std::string> RlsRequest::read(RlsUse use) {
  if (too_many_descriptors_)
    return fail(fmt::format("descriptors: expected at most {}, found more", descriptors_per_request_max));
  if (overfull_)
    return fail(
        fmt::format("descriptors[{}].entries: expected at most {}, found more", *overfull_, rls_entries_max));
  if (domain_.empty()) return fail("domain: expected the name of a domain, found none");
  if (descriptors_count_ == 0) return fail("descriptors: expected at least one, found none");
  // The rest of the report is read only with `has_usage_`.
  report_.lease = {};
  report_.costs_count = 0;
  has_usage_ = asks_twice_ = false;
  std::size_t count = 0;
  for (std::size_t i = 0; i < descriptors_count_; ++i) {
    const Part& part = parts_[i];
    if (take_lease(part)) continue;
    if (part.entries_count == 1 && entries_[part.entries_begin].key == ask_twice_name) {
      asks_twice_ = true;
      continue;
    }
    Descriptor& descriptor = descriptors_[count++];
    descriptor = Descriptor{.entries = std::span(entries_).subspan(part.entries_begin, part.entries_count),
                            .hits = hits_of(part, use),
                            .is_refund = part.gives_back && use != RlsUse::look};
    if (!part.limit) continue;
    const auto window_s = rls_window_s(part.limit->unit);
    if (!window_s)
      return fail(
          fmt::format("descriptors[{}].limit.unit: expected SECOND (1), MINUTE (2), HOUR (3), DAY (4), "
                      "MONTH (5), YEAR (6) or WEEK (7), found {}",
                      i, part.limit->unit));
    descriptor.limit = RequestLimit{.requests = part.limit->requests_per_unit, .window_s = *window_s};
  }
  return Request{.domain = domain_,
                 .descriptors = std::span<const Descriptor>(descriptors_).first(count),
                 .hits = hits_addend_ == 0 ? 1 : hits_addend_,
                 .lease = report_.lease,
                 .costs = std::span(report_.costs).first(report_.lease.empty() ? 0 : report_.costs_count),
                 .is_report = use == RlsUse::report};
}

}  // namespace starling
