#include "embed/stopper.hpp"

#include <memory>
#include <utility>

#include "io/after_closing.hpp"

namespace starling::embed {

Stopper::Stopper(Loop& loop, std::function<bool()> has_left, std::function<void()> on_closed)
    : loop_(loop), has_left_(std::move(has_left)), on_closed_(std::move(on_closed)) {
  timer_ = make_handle(uv_timer_init, loop_.get(), this);
  uv_timer_start(timer_.get(), call_owner<&Stopper::on_poll>, 0, poll_ms);
}

Stopper::~Stopper() {
  if (ticket_ != nullptr) ticket_->owner = nullptr;
}

void Stopper::on_poll() {
  if (!has_left_()) return;
  timer_.reset();
  ticket_ = std::make_unique<Ticket>(Ticket{.owner = this}).release();
  after_closing(loop_.get(), ticket_, [](void* context) {
    const std::unique_ptr<Ticket> ticket(static_cast<Ticket*>(context));
    if (ticket->owner != nullptr) ticket->owner->finish();
  });
}

void Stopper::finish() {
  ticket_ = nullptr;
  const auto told = std::move(on_closed_);
  told();  // must be last: it may destroy this object
}

}  // namespace starling::embed
