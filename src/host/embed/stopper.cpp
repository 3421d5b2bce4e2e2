#include "embed/stopper.hpp"

#include <memory>
#include <utility>

#include "base/check.hpp"
#include "io/after_closing.hpp"

namespace starling::embed {

Stopper::Stopper(Loop& loop, std::function<bool()> has_left, std::function<void()> on_closed)
    : loop_(loop), has_left_(std::move(has_left)), on_closed_(std::move(on_closed)) {
  auto timer = std::make_unique<uv_timer_t>();
  STARLING_CHECK(uv_timer_init(loop_.get(), timer.get()) == 0);
  timer_ = adopt(std::move(timer), this);
  uv_timer_start(
      timer_.get(),
      [](uv_timer_t* handle) {
        if (auto* self = static_cast<Stopper*>(handle->data)) self->on_poll();
      },
      0, poll_ms);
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
