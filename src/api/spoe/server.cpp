#include "spoe/server.hpp"

#include <algorithm>
#include <iterator>
#include <utility>

#include "io/sigpipe.hpp"
#include "io/stream_connection.hpp"

namespace starling::spoe {
namespace {

constexpr std::size_t read_bytes_max = std::size_t{16} * 1024;
constexpr std::size_t kept_bytes_max = std::size_t{8} * 1024;  // by an idle connection

}  // namespace

/// Each public function may destroy the connection.
class Server::Connection : private StreamConnection<Connection, TextBuffer> {
 public:
  explicit Connection(Server& server)
      : server_(server),
        session_(server.agent_, server.tally_, [this](std::string_view frames) { on_late(frames); }),
        since_ms_(server.now_ms()) {}

  /// For the last of the strangers.
  void start(Handle<ClientStream> stream) {
    list_ = &server_.strangers_;
    place_ = std::prev(list_->end());
    adopt(std::move(stream));
    settle();
  }

  void on_turn() {
    serve({});
    settle();
  }

  void on_sweep(bool must_end) {
    const ServerOptions& options = server_.options_;
    const std::chrono::milliseconds waited(server_.now_ms() - since_ms_);
    if (session_.has_ended()) {
      is_closed_ = waited >= options.linger_timeout;
    } else if (must_end || waited >= options.idle_timeout) {
      session_.end(output_);
      has_progress_ = true;
      flush();
    } else if (waited >= options.frame_timeout && is_writing_) {
      lose(Fault::output_stalled);
    } else if (waited >= options.frame_timeout && (!session_.is_greeted() || !pending_.empty())) {
      lose(Fault::frame_timeout);
    }
    settle();
  }

 private:
  friend StreamConnection;

  void on_read(ssize_t count, std::string_view fresh) {
    if (count > 0) return serve(fresh);
    if (count == 0) return;
    // HAProxy resets connections that it does not need any more.
    if (!pending_.empty()) server_.tally_.add(Fault::connection_lost);
    is_closed_ = true;
  }

  void on_written(int status, TextBuffer&& /*buffer*/) {
    is_writing_ = false;
    if (status < 0) return on_stream_failed();
    flush();
  }

  void on_late(std::string_view frames) {
    output_.append(frames);
    has_more_ = true;  // late answers leave in the next turn, so that they share a write
    if (session_.has_ended()) flush();
    settle();
  }

  void on_stream_failed() { lose(Fault::connection_lost); }

  void lose(Fault fault) {
    server_.tally_.add(fault);
    is_closed_ = true;
  }

  void serve(std::string_view fresh) {
    if (session_.has_ended()) return;
    has_progress_ = pending_.empty();  // a frame begins
    std::string_view rest = pending_.empty() ? fresh : pending_.append(fresh);
    has_more_ = false;
    for (std::size_t count = 1; !has_more_; ++count) {
      const std::size_t used = session_.serve_one(rest, output_);
      if (used == 0) break;
      rest.remove_prefix(used);
      has_progress_ = true;
      has_more_ = !rest.empty() && !session_.has_ended() &&
                  (count >= server_.options_.frames_per_turn_max ||
                   output_.size() >= server_.options_.output_bytes_max);
    }
    if (rest.size() != pending_.size()) std::string(rest).swap(pending_);
    flush();
  }

  void flush() {
    if (is_writing_ || output_.empty()) return;
    if (GivenLeases& leases = session_.leases(); leases.has_unsent()) {
      is_closed_ = is_closed_ || has_hung_up(client_stream());
      if (is_closed_) return;  // `settle` ends these calls
      leases.on_sent();
    }
    is_writing_ = write(output_) > 0;
    output_.clear(kept_bytes_max);
    if (session_.has_ended() && !is_closed_ && !shut_down()) is_closed_ = true;
  }

  void settle() {
    has_more_ = has_more_ && !session_.has_ended();
    if (!is_closed_) set_reading(!is_writing_ && !has_more_, server_.read_buffer_);
    if (is_closed_) {
      session_.leases().on_client_gone();
      list_->erase(place_);
      return;
    }
    const bool waits_for_turn = has_more_ && !is_writing_;
    const bool is_stranger = !session_.is_greeted() || session_.has_ended();
    auto& list = waits_for_turn ? server_.unfinished_ : is_stranger ? server_.strangers_ : server_.greeted_;
    if (waits_for_turn) server_.serve_again();
    if (!std::exchange(has_progress_, false) && &list == list_) return;
    since_ms_ = server_.now_ms();
    list.splice(list.end(), *std::exchange(list_, &list), place_);
  }

  Server& server_;
  Session session_;
  std::list<Connection>* list_ = nullptr;
  std::list<Connection>::iterator place_;
  std::uint64_t since_ms_;
  std::string pending_;  ///< at most one frame and one read
  TextBuffer output_;
  bool has_progress_ = false;
  bool has_more_ = false;  ///< `pending_` may hold whole frames, or `output_` late answers
  bool is_writing_ = false;
  bool is_closed_ = false;
};

Server::Server(Loop& loop, Agent& agent, const ServerOptions& options)
    : loop_(loop),
      agent_(agent),
      options_(options),
      read_buffer_(read_bytes_max),
      sweeper_(loop, options.sweep_interval, [this] { sweep(); }) {
  ignore_sigpipe();
  turns_ = make_handle(uv_idle_init, loop_.get(), this);
}

Server::~Server() = default;

std::expected<Endpoint, int> Server::listen(const Endpoint& endpoint, StreamListener::Acceptor* through) {
  auto listening = listeners_.emplace_back(loop_, through != nullptr ? *through : acceptor())
                       .listen(endpoint, options_.accept_queue_max);
  listening ? status_.listeners.push_back(listening->to_string()) : listeners_.pop_back();
  return listening;
}

std::expected<void, std::string> Server::listen_unix(const UnixAddress& address) {
  auto listening = listeners_.emplace_back(loop_, acceptor()).listen_unix(address, options_.accept_queue_max);
  listening ? status_.listeners.push_back(address.to_string()) : listeners_.pop_back();
  return listening;
}

void Server::drain(std::chrono::milliseconds time_max) {
  if (drain_end_ms_) return;
  drain_end_ms_ = now_ms() + static_cast<std::uint64_t>(std::min(time_max, options_.drain_time).count());
  if (open_count() == 0) stop_listening();
}

FrontEndStatus Server::status() const {
  FrontEndStatus status = status_;
  status.requests = tally_.requests;
  status.connections_open = open_count();
  for (std::size_t i = 0; i < fault_names.size(); ++i)
    status.errors.emplace_back(fault_names[i], tally_.faults[i]);
  return status;
}

void Server::on_connection(Handle<ClientStream> stream) {
  if (open_count() >= (options_.shared_max ? options_.shared_max() : options_.connections_max)) {
    ++status_.connections_refused;
    auto& evictable = strangers_.empty() ? greeted_ : strangers_;
    if (evictable.empty()) return;
    evictable.pop_front();
  }
  ++status_.connections_accepted;
  strangers_.emplace_back(*this).start(std::move(stream));
}

void Server::serve_again() {
  uv_idle_start(turns_.get(), [](uv_idle_t* handle) {
    auto* self = static_cast<Server*>(handle->data);
    if (self == nullptr) return;
    for (std::size_t left = self->unfinished_.size(); left > 0; --left) self->unfinished_.front().on_turn();
    if (self->unfinished_.empty()) uv_idle_stop(handle);
  });
}

void Server::sweep() {
  const bool must_end = drain_end_ms_ && now_ms() >= *drain_end_ms_;
  if (must_end) stop_listening();
  for (auto* list : {&strangers_, &greeted_, &unfinished_})
    for (auto next = list->begin(); next != list->end();) (next++)->on_sweep(must_end);
}

void Server::stop_listening() {
  for (StreamListener& listener : listeners_) listener.accept_and_close();
  listeners_.clear();
  status_.listeners.clear();
}

std::size_t Server::open_count() const {
  return strangers_.size() + greeted_.size() + unfinished_.size();
}

}  // namespace starling::spoe
