/// Finds the value of a key in a request, from the sources that a directive names.
///
/// The value must be the one that the service will verify. So it has no white space around it, and a request
/// is refused if the service could read another one: from a second line of the header, or from a second
/// source.
///
/// A `map` can pass the client's address on under any name, so that is recognised by its value.
#pragma once

#include <ngx_config.h>
#include <ngx_core.h>
#include <ngx_http.h>
#include <stdbool.h>

typedef struct {
  ngx_http_complex_value_t value;
  bool is_secret;
  bool is_address;   ///< of the client: the node counts an IPv6 network as one caller
  bool is_claim;     ///< a client can name another caller by it
  bool is_api_key;   ///< a secret, and no cookie
  ngx_str_t header;  ///< as in its variable, if the source is a request header that is no list
} StarlingSource;

typedef struct {
  ngx_str_t text;  ///< empty: no source has a value
  bool is_secret;
  bool is_address;
} StarlingValue;

typedef enum {
  starling_as_text,            ///< an amount or a domain, which is never an address
  starling_as_caller,          ///< a key for the rules
  starling_as_refused_caller,  ///< the same without claims, because nothing has verified them
} StarlingReading;

/// Adds to an array of StarlingSource. False: the error is logged.
bool starling_source_add(ngx_conf_t* cf, ngx_array_t* sources, ngx_str_t text);

/// NGX_OK; NGX_DECLINED: a refused caller has only claims; NGX_BUSY: different values; NGX_ERROR: no
/// memory.
ngx_int_t starling_value_find(ngx_http_request_t* r, const ngx_array_t* sources, StarlingReading reading,
                              StarlingValue* found);

static inline bool starling_contains(ngx_str_t text, const char* lower) {
  const size_t size = ngx_strlen(lower);
  return text.len >= size &&
         ngx_strlcasestrn(text.data, text.data + text.len, (u_char*)lower, size - 1) != NULL;
}

static inline bool starling_equals(ngx_str_t text, const char* word) {
  return text.len == ngx_strlen(word) && ngx_strncmp(text.data, word, text.len) == 0;
}
