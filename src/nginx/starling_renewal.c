#include "starling_renewal.h"

/// A node waits for 10 s, so several renewals in a row may be lost. Most calls end before their first one.
enum { interval_ms = 2000 };

struct StarlingRenewal {
  ngx_event_t timer;
  StarlingClient* client;
  StarlingText lease;
};

static void on_due(ngx_event_t* timer) {
  const StarlingRenewal* renewal = timer->data;
  starling_client_renew_call(renewal->client, renewal->lease);
  ngx_add_timer(timer, interval_ms);
}

StarlingRenewal* starling_renewal_start(ngx_pool_t* pool, StarlingClient* client, StarlingText lease) {
  StarlingRenewal* renewal = ngx_palloc(pool, sizeof *renewal);
  if (renewal == NULL) return NULL;
  // After a reload, only the request decides how long the old worker lives. A timer that is cancelable fires
  // until then.
  const ngx_event_t timer = {.data = renewal, .handler = on_due, .log = ngx_cycle->log, .cancelable = 1};
  *renewal = (StarlingRenewal){.timer = timer, .client = client, .lease = lease};
  ngx_add_timer(&renewal->timer, interval_ms);
  return renewal;
}

void starling_renewal_stop(StarlingRenewal* renewal) {
  ngx_del_timer(&renewal->timer);
}
