/// Tells whether a request is the error page of a failed login.
///
/// nginx does not: `error_page 401 = @login` overwrites the status. But a request that begins the access
/// phase, and comes back from an error page without having ended it, was refused there.
#pragma once

#include <ngx_config.h>
#include <ngx_core.h>
#include <ngx_http.h>
#include <stdbool.h>

typedef enum { starling_login_passed, starling_login_failed } StarlingLogin;

/// Call it right before each access phase. False: no memory.
bool starling_login_begin(ngx_http_request_t* r);
/// Call it after each access phase. A failure holds for the rest of the request.
StarlingLogin starling_login_end(ngx_http_request_t* r);
