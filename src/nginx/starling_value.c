#include "starling_value.h"

static bool names_a_credential(ngx_str_t source) {
  static const char* const words[] = {"authorization", "cookie", "key", "token", "secret", "password"};
  for (size_t i = 0; i < sizeof words / sizeof *words; ++i)
    if (starling_contains(source, words[i])) return starling_contains(source, "$");
  return false;
}

/// False for fixed texts, and for the variables that say what is asked for and not who asks.
static bool can_name_a_caller(ngx_str_t source) {
  static const char* const facts[] = {"$uri",  "$request_uri", "$request_method",
                                      "$host", "$server_name", "$scheme"};
  for (size_t i = 0; i < sizeof facts / sizeof *facts; ++i)
    if (starling_equals(source, facts[i])) return false;
  return starling_contains(source, "$");
}

/// Empty unless the source is one variable $http_NAME.
static ngx_str_t header_of(ngx_str_t source) {
  const size_t prefix = sizeof "$http_" - 1;
  const ngx_str_t none = ngx_null_string;
  if (source.len <= prefix || ngx_strncmp(source.data, "$http_", prefix) != 0) return none;
  const ngx_str_t name = {source.len - prefix, source.data + prefix};
  const bool is_list = starling_equals(name, "cookie") || starling_equals(name, "x_forwarded_for");
  for (size_t i = 0; i < name.len; ++i)
    if (!isalnum(name.data[i]) && name.data[i] != '_') return none;
  return is_list ? none : name;
}

bool starling_source_add(ngx_conf_t* cf, ngx_array_t* sources, ngx_str_t text) {
  // The usual key of limit_req. Rules and operators need the address as text.
  if (starling_equals(text, "$binary_remote_addr")) text = (ngx_str_t)ngx_string("$remote_addr");
  StarlingSource* source = ngx_array_push(sources);
  if (source == NULL) return false;
  source->is_secret = names_a_credential(text);
  source->is_address = starling_equals(text, "$remote_addr") || starling_equals(text, "$proxy_protocol_addr");
  source->is_claim = !source->is_address && can_name_a_caller(text);
  source->is_api_key = source->is_secret && !starling_contains(text, "cookie");
  source->header = header_of(text);
  ngx_http_compile_complex_value_t compiler = {.cf = cf, .value = &text, .complex_value = &source->value};
  return ngx_http_compile_complex_value(&compiler) == NGX_OK;
}

static bool is_space(u_char byte) {
  return byte == ' ' || byte == '\t';
}

static ngx_str_t trimmed(ngx_str_t text) {
  for (; text.len > 0 && is_space(text.data[0]); --text.len) ++text.data;
  while (text.len > 0 && is_space(text.data[text.len - 1])) --text.len;
  return text;
}

static bool are_equal(ngx_str_t one, ngx_str_t other) {
  return ngx_memn2cmp(one.data, other.data, one.len, other.len) == 0;
}

static ngx_str_t without_bearer(ngx_str_t text) {
  const size_t size = sizeof "bearer" - 1;
  if (text.len <= size || !is_space(text.data[size]) ||
      ngx_strncasecmp(text.data, (u_char*)"bearer", size) != 0)
    return text;
  return trimmed((ngx_str_t){text.len - size, text.data + size});
}

static bool has_name(const ngx_table_elt_t* line, ngx_str_t name) {
  if (line->key.len != name.len || line->hash == 0) return false;
  for (size_t i = 0; i < name.len; ++i)
    if ((line->key.data[i] == '-' ? '_' : ngx_tolower(line->key.data[i])) != ngx_tolower(name.data[i]))
      return false;
  return true;
}

/// The variable of a repeated header has its first line before nginx 1.23, and then all of them with commas.
/// This replaces that by their one value. False: they have different ones.
static bool mend_repeated(ngx_http_request_t* r, ngx_str_t name, ngx_str_t* text) {
  size_t lines_count = 0;
  ngx_str_t only = ngx_null_string;
  for (const ngx_list_part_t* part = &r->headers_in.headers.part; part != NULL; part = part->next) {
    const ngx_table_elt_t* line = part->elts;
    for (ngx_uint_t left = part->nelts; left > 0; --left, ++line) {
      if (!has_name(line, name)) continue;
      ++lines_count;
      const ngx_str_t value = trimmed(line->value);
      if (value.len == 0) continue;
      if (only.len > 0 && !are_equal(only, value)) return false;
      only = value;
    }
  }
  if (lines_count > 1) *text = only;
  return true;
}

ngx_int_t starling_value_find(ngx_http_request_t* r, const ngx_array_t* sources, bool without_claims,
                              StarlingValue* found) {
  *found = (StarlingValue){0};
  bool has_source = false;
  StarlingSource* source = sources->elts;
  for (ngx_uint_t left = sources->nelts; left > 0; --left, ++source) {
    if ((without_claims && source->is_claim) || (found->text.len > 0 && !source->is_api_key)) continue;
    has_source = true;
    ngx_str_t text;
    if (ngx_http_complex_value(r, &source->value, &text) != NGX_OK) return NGX_ERROR;
    if (source->header.len > 0 && !mend_repeated(r, source->header, &text)) return NGX_BUSY;
    text = trimmed(text);
    if (text.len == 0) continue;
    if (found->text.len > 0) {
      if (!are_equal(without_bearer(text), without_bearer(found->text))) return NGX_BUSY;
      continue;
    }
    *found = (StarlingValue){.text = text, .is_secret = source->is_secret, .is_address = source->is_address};
    if (!source->is_api_key) break;
  }
  return has_source ? NGX_OK : NGX_DECLINED;
}
