/// The variable $starling_path: the path that the client has sent, decoded and normalized like $uri.
///
/// A line `set $starling_path $uri` cannot do this. nginx runs it again for each subrequest, as that of
/// `auth_request`, and a subrequest shares the variables of its parent.
#pragma once

#include <ngx_config.h>
#include <ngx_core.h>
#include <ngx_http.h>

ngx_int_t starling_path_add_variable(ngx_conf_t* cf);

/// A handler for the first phase of a request, which comes before any rewrite.
ngx_int_t starling_path_keep(ngx_http_request_t* r);
