#include "starling_denials.h"

/// Longer than the pauses of a node under a CPU limit, and shorter than any Retry-After.
enum { kept_ms = 250 };

typedef struct StarlingDenial {
  ngx_msec_t at_ms;
  size_t question_size;
  size_t answer_size;
  char bytes[];  ///< the question, then the answer
} Denial;

static Denial** place_of(StarlingDenials* denials, StarlingQuestion* check) {
  return &denials->places[ngx_crc32_long(check->bytes, check->size) % starling_denials_max];
}

void starling_denials_keep(StarlingDenials* denials, StarlingQuestion* check, const StarlingAnswer* answer) {
  if (answer->status != NGX_HTTP_TOO_MANY_REQUESTS || answer->lease.size > 0) return;
  Denial* denial = ngx_alloc(sizeof *denial + check->size + answer->bytes, ngx_cycle->log);
  if (denial == NULL) return;
  *denial = (Denial){.at_ms = ngx_current_msec, .question_size = check->size, .answer_size = answer->bytes};
  const char* answer_end = answer->body.data + answer->body.size;
  ngx_memcpy(denial->bytes, check->bytes, check->size);
  ngx_memcpy(denial->bytes + check->size, answer_end - answer->bytes, answer->bytes);
  Denial** place = place_of(denials, check);
  ngx_free(*place);
  *place = denial;
}

bool starling_denials_find(StarlingDenials* denials, StarlingQuestion* check, StarlingAnswer* answer) {
  const Denial* denial = *place_of(denials, check);
  if (denial == NULL || ngx_current_msec - denial->at_ms >= kept_ms || denial->question_size != check->size ||
      ngx_memcmp(denial->bytes, check->bytes, check->size) != 0)
    return false;
  const StarlingText text = {denial->bytes + check->size, denial->answer_size};
  return starling_answer_read(text, answer) == starling_answer_whole;
}

void starling_denials_clear(StarlingDenials* denials) {
  for (size_t i = 0; i < starling_denials_max; ++i) ngx_free(denials->places[i]);
  ngx_memzero(denials, sizeof *denials);
}
