/// Tells a node every 2 s that a call still runs, so that it keeps its slots of `at_once`.
///
/// The node frees the slots of a call that is not renewed, so an nginx that is killed keeps none.
/// `protocol/gateways.md` describes this.
///
/// No answer changes anything. A renewal that is lost is not repeated, because the next one follows soon.
/// They also go on after a 410, because the next node may take the lease.
#pragma once

#include "starling_client.h"

typedef struct StarlingRenewal StarlingRenewal;

/// `lease` must last until the renewal is stopped, and that must happen before `pool` ends. Null: no memory.
StarlingRenewal* starling_renewal_start(ngx_pool_t* pool, StarlingClient* client, StarlingText lease);
void starling_renewal_stop(StarlingRenewal* renewal);
