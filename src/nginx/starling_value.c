#include "starling_value.h"

static bool names_a_credential(ngx_str_t source) {
  static const char* const words[] = {"authorization", "cookie", "key", "token", "secret", "password"};
  for (size_t i = 0; i < sizeof words / sizeof *words; ++i)
    if (starling_contains(source, words[i])) return starling_contains(source, "$");
  return false;
}

/// False for fixed texts, and for the variables that say what is asked for and not who asks.
static bool can_name_a_caller(ngx_str_t source) {
  static const char* const facts[] = {"$uri",         "$request_uri", "$request_method", "$host",
                                      "$server_name", "$scheme",      "$starling_path"};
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

/// As $binary_remote_addr.
static ngx_str_t binary_address_of(const ngx_connection_t* connection) {
  struct sockaddr* address = connection->sockaddr;
  switch (address->sa_family) {
    case AF_INET:
      return (ngx_str_t){sizeof(struct in_addr), (u_char*)&((struct sockaddr_in*)address)->sin_addr};
#if (NGX_HAVE_INET6)
    case AF_INET6:
      return (ngx_str_t){sizeof(struct in6_addr), (u_char*)&((struct sockaddr_in6*)address)->sin6_addr};
#endif
    default:
      return connection->addr_text;
  }
}

/// `text` must not be trimmed: a byte of an address can be that of a space.
static bool is_own_address(const ngx_connection_t* connection, const StarlingSource* source, ngx_str_t text) {
  if (!source->is_claim || text.len == 0) return false;
  return are_equal(text, connection->addr_text) ||
         (source->header.len == 0 && are_equal(text, binary_address_of(connection)));
}

/// A key that spells an address or a network would share the counts, bans and exemptions of the clients that
/// fall back to it. This gives it a name of its own. False: no memory.
static bool keep_apart_from_addresses(ngx_pool_t* pool, ngx_str_t* key) {
  static const char prefix[] = "key:";
  ngx_str_t bare = without_bearer(*key);
  ngx_cidr_t network;
  if (ngx_ptocidr(&bare, &network) == NGX_ERROR) return true;
  key->len = sizeof prefix - 1 + bare.len;
  key->data = ngx_pnalloc(pool, key->len);
  if (key->data == NULL) return false;
  ngx_sprintf(key->data, "%s%V", prefix, &bare);
  return true;
}

ngx_int_t starling_value_find(ngx_http_request_t* r, const ngx_array_t* sources, StarlingReading reading,
                              StarlingValue* found) {
  *found = (StarlingValue){0};
  bool has_source = false;
  bool has_fallback = false;
  StarlingSource* source = sources->elts;
  for (ngx_uint_t left = sources->nelts; left > 0; --left, ++source) {
    if (found->text.len > 0 && !source->is_api_key) continue;
    ngx_str_t text;
    if (ngx_http_complex_value(r, &source->value, &text) != NGX_OK) return NGX_ERROR;
    const bool is_own = reading != starling_as_text && is_own_address(r->connection, source, text);
    if (reading == starling_as_refused_caller && source->is_claim && !is_own) continue;
    has_source = true;
    if (source->header.len > 0 && !mend_repeated(r, source->header, &text)) return NGX_BUSY;
    text = is_own ? r->connection->addr_text : trimmed(text);
    if (text.len == 0) continue;
    if (found->text.len > 0) {
      const bool is_fallback = is_own && source->header.len == 0;
      if (!is_fallback && !are_equal(without_bearer(text), without_bearer(found->text))) return NGX_BUSY;
      continue;
    }
    *found = (StarlingValue){
        .text = text, .is_secret = source->is_secret && !is_own, .is_address = source->is_address || is_own};
    has_fallback = left > 1;
    // An address goes on too, or a client could send its own to hide the key in a later source.
    if (!source->is_api_key) break;
  }
  if (reading != starling_as_text && found->is_secret && has_fallback &&
      !keep_apart_from_addresses(r->pool, &found->text))
    return NGX_ERROR;
  return has_source ? NGX_OK : NGX_DECLINED;
}
