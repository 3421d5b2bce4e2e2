/// Chooses the node for each question of a worker, and decides what happens when that node fails.
///
/// Questions go to the first node that is up. A node that has refused a connection is still tried if no other
/// one is up: that costs no wait, and no request passes unchecked once the node is back. A silent node gets
/// only probes, so it delays requests once and not each of them.
///
/// A slow node is not a dead node. Clients can make it slow, so no request passes for that reason. A check
/// that is overdue, or finds no room on any link, is refused.
///
/// The hard case is a node that answers late: it has begun calls that no request knows of. So the link to a
/// silent node stays open for a while, and leases that arrive on it are returned. Ends of calls that find no
/// node are held until one answers.
#pragma once

#include "starling_link.h"

enum { starling_nodes_max = 32 };
/// Reported for a request that ends while it waits. The service has not seen it, so `count_statuses` should
/// give its hit back. Without a status, the hit would stay. Nodes accept up to 999, and rules list up to 599.
enum { starling_unserved_status = 999 };

typedef struct {
  const ngx_str_t* node;
  const char* reason;
  ngx_err_t error;
  bool is_overload;  ///< of nginx or the node. Clients can cause it, so it must not let them pass
} StarlingFailure;

/// A request that waits for a check. One of its functions is called, maybe within `starling_client_ask`.
struct StarlingWaiter {
  StarlingQuestion* question;  ///< null: it does not wait
  const ngx_array_t* costs;    ///< reported as 0 if the request ends before its answer; may be null
  bool fails_closed;
  bool is_in_backlog;  ///< set by the client: the question has gone to a node that is behind
  void (*on_answer)(StarlingWaiter* waiter, const StarlingAnswer* answer);
  void (*on_failure)(StarlingWaiter* waiter, const StarlingFailure* failure);
};

typedef struct StarlingClient StarlingClient;

/// `addresses`: of ngx_addr_t, at most `starling_nodes_max`. Opens nothing, so each worker has its own links.
StarlingClient* starling_client_create(ngx_pool_t* pool, const ngx_array_t* addresses, ngx_msec_t timeout_ms,
                                       bool spreads);
bool starling_client_is_for(const StarlingClient* client, const ngx_array_t* addresses, ngx_msec_t timeout_ms,
                            bool spreads);
/// When the worker starts. A client that spreads gives the worker its own order of the nodes.
void starling_client_start(StarlingClient* client);

/// The client owns the question from now on.
void starling_client_ask(StarlingClient* client, StarlingQuestion* question, StarlingWaiter* waiter);
/// For a request that ends while it waits.
void starling_client_abandon(StarlingWaiter* waiter);
/// The renewal is dropped if its node fails.
void starling_client_renew_call(StarlingClient* client, StarlingText lease);
/// `status`, `r` and `costs`: as for `starling_question_report`.
void starling_client_end_call(StarlingClient* client, StarlingText lease, ngx_uint_t status,
                              ngx_http_request_t* r, const ngx_array_t* costs);
/// When the worker exits.
void starling_client_close(StarlingClient* client);
