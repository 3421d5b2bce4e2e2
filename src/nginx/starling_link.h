/// One connection from a worker to a node, with the questions that have no answer yet.
///
/// All questions of one turn of the event loop leave in one write, at its end. So nothing here calls back
/// from within `starling_link_send`. An answer that names its question may overtake others, so a check that
/// waits in the node holds up no other one.
///
/// A node that is busy goes on answering; one that hangs does not. So the timeout is for silence, not for a
/// single question. It is counted in ticks of a timer, and each tick reads first: a worker that stands still
/// itself, as under a flood or a CPU limit, sees one tick and does not blame the node.
#pragma once

#include "starling_question.h"

enum { starling_ticks_per_timeout = 10 };

typedef enum {
  starling_link_refused,      ///< nothing listens, or it closed without any answer
  starling_link_lost,         ///< closed after earlier answers: the node has died, or found the link idle
  starling_link_dismissed,    ///< the node shuts down, and has not read the remaining questions
  starling_link_foreign,      ///< the bytes are not those of a node
  starling_link_unreachable,  ///< the node's machine does not answer
  starling_link_exhausted,    ///< nginx itself has no connection or descriptor left
} StarlingLinkEnd;

typedef struct StarlingLink StarlingLink;

typedef struct {
  /// The link frees the question afterwards.
  void (*on_answer)(StarlingLink* link, StarlingQuestion* question, const StarlingAnswer* answer);
  /// The node answers, but has left this question open for ten timeouts. It stays on the link, and is named
  /// again with each tick.
  void (*on_overdue)(StarlingLink* link, StarlingQuestion* question);
  /// Once for each timeout that passes in silence. The owner may close the link.
  void (*on_silence)(StarlingLink* link);
  /// The owner takes the questions that it wants, and closes the link.
  void (*on_end)(StarlingLink* link, StarlingLinkEnd end, ngx_err_t error);
} StarlingLinkEvents;

struct StarlingLink {
  void* owner;
  ngx_queue_t questions;  ///< oldest first
  size_t queued_count;
  /// With their requests. One that has ended still counts, or clients that leave could queue minutes of work.
  size_t queued_bytes;
  ngx_msec_t silent_ms;  ///< sum of the timeouts since the last answer
  /// No request waits for it: it ends with its last answer, and does not keep an old worker alive.
  bool is_retired;

  const StarlingLinkEvents* events;
  ngx_peer_connection_t peer;
  ngx_log_t quiet_log;  ///< the owner reports errors, with their consequence
  ngx_event_t flush;
  ngx_event_t ticker;
  ngx_msec_t tick_ms;
  ngx_uint_t ticks;
  ngx_uint_t heard_tick;
  bool has_answered;
  uint64_t questions_count;
  ngx_queue_t* unsent;  ///< the first question that is not written completely, or the sentinel
  size_t unsent_offset;
  size_t input_bytes;
  char input[starling_answer_bytes_max];
};

/// Connects with the first question. Null: no memory.
StarlingLink* starling_link_open(ngx_addr_t* address, ngx_msec_t timeout_ms, const StarlingLinkEvents* events,
                                 void* owner);
/// The link owns the question from now on.
void starling_link_send(StarlingLink* link, StarlingQuestion* question);
bool starling_link_has_overdue(const StarlingLink* link);
ngx_msec_t starling_link_age_ms(const StarlingLink* link, const StarlingQuestion* question);
/// Frees the link and its questions.
void starling_link_close(StarlingLink* link);
