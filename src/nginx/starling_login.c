#include "starling_login.h"

typedef struct {
  bool is_open;
  bool hides_error_page;  ///< with recursive_error_pages, nginx does not note that it has followed one
  bool has_failed;
} Phase;

/// Marks the entry of the pool that has the Phase. An internal redirect clears the contexts of modules.
static void mark_phase(void* phase) {
  ((Phase*)phase)->is_open = false;
}

static Phase* find_phase(const ngx_http_request_t* r) {
  for (const ngx_pool_cleanup_t* cleanup = r->pool->cleanup; cleanup != NULL; cleanup = cleanup->next)
    if (cleanup->handler == mark_phase) return cleanup->data;
  return NULL;
}

bool starling_login_begin(ngx_http_request_t* r) {
  if (r != r->main) return true;
  const ngx_http_core_loc_conf_t* core = ngx_http_get_module_loc_conf(r, ngx_http_core_module);
  Phase* phase = find_phase(r);
  if (phase == NULL) {
    if (core->error_pages == NULL) return true;
    ngx_pool_cleanup_t* cleanup = ngx_pool_cleanup_add(r->pool, sizeof *phase);
    if (cleanup == NULL) return false;
    cleanup->handler = mark_phase;
    phase = cleanup->data;
    *phase = (Phase){0};
  }
  // A login in Lua may leave the phase by a redirect of its own, which is no failure.
  phase->has_failed |= phase->is_open && (r->error_page || phase->hides_error_page);
  phase->is_open = true;
  phase->hides_error_page = core->recursive_error_pages;
  return true;
}

StarlingLogin starling_login_end(ngx_http_request_t* r) {
  Phase* phase = r == r->main ? find_phase(r) : NULL;
  if (phase != NULL) phase->is_open = false;
  const bool is_refused = r->err_status == NGX_HTTP_UNAUTHORIZED || r->err_status == NGX_HTTP_FORBIDDEN;
  return is_refused || (phase != NULL && phase->has_failed) ? starling_login_failed : starling_login_passed;
}
