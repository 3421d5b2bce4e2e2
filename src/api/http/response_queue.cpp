#include "http/response_queue.hpp"

namespace starling::http {

void ResponseQueue::add(Response& response, const Response::Framing& framing, std::uint64_t number) {
  if (!response.is_deferred()) {
    if (!overtake(response, framing, number)) hold(places_.emplace_back(), response, framing);
    return;
  }
  const auto place = places_.emplace(places_.end());
  place->late = response.take_late();
  place->late->deliver_to([this, place, framing, number, on_late = on_late_](Response& late) {
    if (overtake(late, framing, number))
      places_.erase(place);
    else
      hold(*place, late, framing);
    send_complete();
    on_late(late.lease());
  });
}

void ResponseQueue::add_interim(std::string_view text) {
  if (order_ == ResponseOrder::any) return output_.append(text);
  places_.emplace_back().text.append(text);
  held_bytes_ += text.size();
}

bool ResponseQueue::overtake(Response& response, const Response::Framing& framing, std::uint64_t number) {
  if (order_ != ResponseOrder::any || !framing.keep_alive) return false;
  response.add_header("Starling-Answer-To", number).append_to(output_, framing);
  return true;
}

void ResponseQueue::hold(Place& place, const Response& response, const Response::Framing& framing) {
  place.late.reset();
  response.append_to(place.text, framing);
  held_bytes_ += place.text.size();
}

void ResponseQueue::send_complete() {
  for (; !places_.empty() && places_.front().late == nullptr; places_.pop_front()) {
    output_.append(places_.front().text.view());
    held_bytes_ -= places_.front().text.size();
  }
}

}  // namespace starling::http
