#include "starling_path.h"

static ngx_str_t name = ngx_string("starling_path");

static ngx_int_t get_path(ngx_http_request_t* r, ngx_http_variable_value_t* value, uintptr_t unused) {
  *value = (ngx_http_variable_value_t){.len = r->uri.len, .valid = 1, .data = r->uri.data};
  return NGX_OK;
}

ngx_int_t starling_path_add_variable(ngx_conf_t* cf) {
  // A site may still set it to another path.
  ngx_http_variable_t* variable = ngx_http_add_variable(cf, &name, NGX_HTTP_VAR_CHANGEABLE);
  if (variable == NULL) return NGX_ERROR;
  variable->get_handler = get_path;

  // nginx keeps the first value of a variable only if it has an index.
  return ngx_http_get_variable_index(cf, &name) == NGX_ERROR ? NGX_ERROR : NGX_OK;
}

ngx_int_t starling_path_keep(ngx_http_request_t* r) {
  ngx_http_get_variable(r, &name, ngx_hash_key(name.data, name.len));
  return NGX_DECLINED;
}
