#include "frontend/given_leases.hpp"

#include <exception>
#include <utility>

namespace starling {

void GivenLeases::on_sent() {
  unsent_.erase(0);
  for (const auto& [stream, lease] : unsent_) sent_bytes_ += lease.size();
  sent_.merge(unsent_);
  while (sent_bytes_ > sent_bytes_max) sent_bytes_ -= sent_.extract(sent_.begin()).mapped().size();
}

void GivenLeases::on_client_gone() {
  for (const auto& [stream, lease] : std::exchange(unsent_, {})) end_abandoned_call(*lender_, lease);
}

void GivenLeases::on_cancelled(std::int32_t stream) {
  if (const auto unsent = unsent_.extract(stream)) end_abandoned_call(*lender_, unsent.mapped());
  if (const auto sent = sent_.extract(stream)) {
    sent_bytes_ -= sent.mapped().size();
    end_abandoned_call(*lender_, sent.mapped());
  }
}

void end_abandoned_call(CheckService& lender, std::string_view lease) {
  try {
    lender.decide({.lease = lease, .is_report = true});
  } catch (const std::exception& error) {  // it must not pass through the C code of libuv or nghttp2
    lender.on_failure(error.what());
  }
}

}  // namespace starling
