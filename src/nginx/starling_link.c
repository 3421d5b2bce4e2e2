#include "starling_link.h"

/// A node that answers other questions, or answers slowly, has this long for each one.
enum { question_ticks_max = 10 * starling_ticks_per_timeout };

static size_t bytes_of(const StarlingQuestion* question) {
  return sizeof *question + question->size + question->request_bytes;
}

static bool is_overdue(const StarlingLink* link, ngx_queue_t* place) {
  return place != &link->questions && link->ticks - starling_question_at(place)->tick >= question_ticks_max;
}

bool starling_link_has_overdue(const StarlingLink* link) {
  return is_overdue(link, ngx_queue_head(&link->questions));
}

ngx_msec_t starling_link_age_ms(const StarlingLink* link, const StarlingQuestion* question) {
  return (link->ticks - question->tick) * link->tick_ms;
}

// From here on, the functions that return a bool return false if the link is closed.

static bool end_link(StarlingLink* link, StarlingLinkEnd end, ngx_err_t error) {
  link->events->on_end(link, end, error);
  return false;
}

static bool lose(StarlingLink* link, ngx_err_t error) {
  if (error == NGX_EHOSTUNREACH || error == NGX_ETIMEDOUT)
    return end_link(link, starling_link_unreachable, error);
  return end_link(link, link->has_answered ? starling_link_lost : starling_link_refused, error);
}

static bool take_answer(StarlingLink* link, const StarlingAnswer* answer) {
  ngx_queue_t* place = ngx_queue_head(&link->questions);
  while (place != link->unsent && answer->answer_to != 0 &&
         starling_question_at(place)->number != answer->answer_to)
    place = ngx_queue_next(place);
  if (place == link->unsent) return end_link(link, starling_link_foreign, 0);

  StarlingQuestion* question = starling_question_at(place);
  ngx_queue_remove(place);
  --link->queued_count;
  link->queued_bytes -= bytes_of(question);
  link->has_answered = true;
  link->silent_ms = 0;
  link->heard_tick = link->ticks;
  link->events->on_answer(link, question, answer);
  ngx_free(question);
  if (answer->closes || (link->is_retired && ngx_queue_empty(&link->questions)))
    return end_link(link, starling_link_dismissed, 0);
  return true;
}

static bool take_answers(StarlingLink* link) {
  StarlingText rest = {link->input, link->input_bytes};
  for (;;) {
    StarlingAnswer answer;
    const StarlingAnswerState state = starling_answer_read(rest, &answer);
    if (state == starling_answer_invalid) return end_link(link, starling_link_foreign, 0);
    if (state == starling_answer_partial) break;
    if (!take_answer(link, &answer)) return false;
    rest.data += answer.bytes;
    rest.size -= answer.bytes;
  }
  ngx_memmove(link->input, rest.data, rest.size);
  link->input_bytes = rest.size;
  return true;
}

/// Also reads what the event loop has not reported yet.
static bool receive(StarlingLink* link) {
  ngx_connection_t* c = link->peer.connection;
  c->read->available = -1;
  do {
    const ssize_t count =
        c->recv(c, (u_char*)link->input + link->input_bytes, sizeof link->input - link->input_bytes);
    if (count == NGX_AGAIN) break;
    if (count <= 0) return lose(link, count == 0 ? 0 : ngx_socket_errno);
    link->input_bytes += (size_t)count;
    if (!take_answers(link)) return false;
  } while (c->read->ready);
  return ngx_handle_read_event(c->read, 0) == NGX_OK || lose(link, ngx_errno);
}

static void advance(StarlingLink* link, size_t sent_bytes) {
  link->unsent_offset += sent_bytes;
  while (link->unsent != &link->questions &&
         link->unsent_offset >= starling_question_at(link->unsent)->size) {
    link->unsent_offset -= starling_question_at(link->unsent)->size;
    link->unsent = ngx_queue_next(link->unsent);
  }
}

static bool transmit(StarlingLink* link) {
  static u_char output[4 * starling_question_bytes_max];
  ngx_connection_t* c = link->peer.connection;
  while (link->unsent != &link->questions) {
    size_t size = 0;
    size_t offset = link->unsent_offset;
    for (ngx_queue_t* place = link->unsent; place != &link->questions; place = ngx_queue_next(place)) {
      const StarlingQuestion* question = starling_question_at(place);
      if (question->size > sizeof output - size) break;
      ngx_memcpy(output + size, question->bytes + offset, question->size - offset);
      size += question->size - offset;
      offset = 0;
    }
    const ssize_t count = c->send(c, output, size);
    if (count == NGX_ERROR) {
      const ngx_err_t error = ngx_socket_errno;
      // Questions whose answers have arrived must not be repeated.
      return (!link->has_answered || receive(link)) && lose(link, error);
    }
    if (count > 0) advance(link, (size_t)count);
    if (count != (ssize_t)size) break;
  }
  return ngx_handle_write_event(c->write, 0) == NGX_OK || lose(link, ngx_errno);
}

static void on_socket(ngx_event_t* event) {
  const ngx_connection_t* c = event->data;
  StarlingLink* link = c->data;
  if (!event->write)
    receive(link);
  else if (!link->flush.posted)
    transmit(link);
}

static bool connect_link(StarlingLink* link) {
  const ngx_int_t result = ngx_event_connect_peer(&link->peer);
  if (result == NGX_ERROR) return end_link(link, starling_link_exhausted, 0);
  if (result != NGX_OK && result != NGX_AGAIN) return lose(link, ngx_socket_errno);
  ngx_connection_t* c = link->peer.connection;
  c->data = link;
  c->read->handler = on_socket;
  c->write->handler = on_socket;
  return ngx_tcp_nodelay(c) == NGX_OK || lose(link, ngx_socket_errno);
}

static void on_flush(ngx_event_t* event) {
  StarlingLink* link = event->data;
  if (link->peer.connection != NULL || connect_link(link)) transmit(link);
}

static void on_tick(ngx_event_t* event) {
  StarlingLink* link = event->data;
  if (ngx_queue_empty(&link->questions)) return;
  ++link->ticks;
  ngx_add_timer(event, link->tick_ms);
  if (link->peer.connection == NULL || !transmit(link) || !receive(link)) return;
  if (ngx_queue_empty(&link->questions)) return;

  if (link->is_retired) event->cancelable = 1;
  if (link->ticks - link->heard_tick < starling_ticks_per_timeout) {
    for (ngx_queue_t* place = ngx_queue_head(&link->questions); is_overdue(link, place);
         place = ngx_queue_next(place))
      link->events->on_overdue(link, starling_question_at(place));
    return;
  }
  link->heard_tick = link->ticks;
  link->silent_ms += link->tick_ms * starling_ticks_per_timeout;
  link->events->on_silence(link);
}

StarlingLink* starling_link_open(ngx_addr_t* address, ngx_msec_t timeout_ms, const StarlingLinkEvents* events,
                                 void* owner) {
  StarlingLink* link = ngx_alloc(sizeof *link, ngx_cycle->log);
  if (link == NULL) return NULL;
  ngx_memzero(link, offsetof(StarlingLink, input));
  link->owner = owner;
  link->events = events;
  ngx_queue_init(&link->questions);
  link->unsent = &link->questions;
  link->tick_ms = timeout_ms / starling_ticks_per_timeout;
  link->quiet_log = *ngx_cycle->log;
  link->quiet_log.log_level = NGX_LOG_ALERT;
  link->peer = (ngx_peer_connection_t){.sockaddr = address->sockaddr,
                                       .socklen = address->socklen,
                                       .name = &address->name,
                                       .get = ngx_event_get_peer,
                                       .log = &link->quiet_log,
                                       .log_error = NGX_ERROR_ERR};
  link->flush = (ngx_event_t){.data = link, .handler = on_flush, .log = &link->quiet_log};
  link->ticker = (ngx_event_t){.data = link, .handler = on_tick, .log = &link->quiet_log};
  return link;
}

void starling_link_send(StarlingLink* link, StarlingQuestion* question) {
  const bool was_idle = ngx_queue_empty(&link->questions);
  if (was_idle) link->heard_tick = link->ticks;
  question->number = ++link->questions_count;
  question->tick = link->ticks;
  ngx_queue_insert_tail(&link->questions, &question->queue);
  ++link->queued_count;
  link->queued_bytes += bytes_of(question);
  if (link->unsent == &link->questions) link->unsent = &question->queue;
  // After a reload, this timer keeps the old worker alive until the ends of its calls are reported.
  link->ticker.cancelable = was_idle && question->kind == starling_probe;
  if (!link->ticker.timer_set) ngx_add_timer(&link->ticker, link->tick_ms);
  ngx_post_event(&link->flush, &ngx_posted_events);
}

void starling_link_close(StarlingLink* link) {
  for (ngx_queue_t* place = ngx_queue_head(&link->questions); place != &link->questions;) {
    StarlingQuestion* question = starling_question_at(place);
    place = ngx_queue_next(place);
    ngx_free(question);
  }
  if (link->ticker.timer_set) ngx_del_timer(&link->ticker);
  if (link->flush.posted) {
    ngx_delete_posted_event(&link->flush);
  }
  if (link->peer.connection != NULL) ngx_close_connection(link->peer.connection);
  ngx_free(link);
}
