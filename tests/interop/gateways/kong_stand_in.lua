-- What Starling's files use of Kong, in plain nginx. test_kong.py runs the same tests with this and with a real Kong.
--
-- It reads a declarative configuration whose routes and plugins are at the top or in a service. It imitates what has caused faults in
-- Kong: a coroutine for each access handler, timers that do not run in an exiting worker, and an ai-proxy that asks for gzip and
-- fetches whole answers by a subrequest.

local stand_in = {}
local declared

local ffi = require("ffi")
ffi.cdef([[
  void *EVP_sha256(void);
  void *HMAC(void *kind, const char *key, int key_size, const char *text, size_t size, char *digest, unsigned *digest_size);
]])

local function named(list, field, value)
  for _, each in ipairs(list) do
    if each[field] == value then return each end
  end
end

local function set_headers(headers)
  for name, value in pairs(headers) do ngx.header[name] = value end
end

local function exit(status, body, headers)
  set_headers(headers)
  ngx.status, ngx.header["Content-Length"] = status, #body
  ngx.print(body)
  return ngx.exit(ngx.HTTP_OK)
end

local function exit_with_error(status, message)
  if ngx.var.content_type == "application/grpc" then
    return exit(status, "", { ["Content-Type"] = "application/grpc", ["grpc-status"] = 8 })
  end
  return exit(status, ('{"message":%q}'):format(message), { ["Content-Type"] = "application/json" })
end

local function inflate_gzip(packed)
  local path = os.tmpname()
  local writer = io.popen("gzip -d >" .. path, "w")
  writer:write(packed)
  writer:close()
  local plain = io.open(path):read("*a")
  os.remove(path)
  return plain
end

local pdk = {
  client = {
    get_consumer = function() return ngx.ctx.consumer end,
    get_credential = function() return ngx.ctx.credential end,
    get_forwarded_ip = function() return ngx.var.remote_addr end,
  },
  router = { get_service = function() return ngx.ctx.service end, get_route = function() return ngx.ctx.route end },
  request = {
    get_header = function(name) return ngx.req.get_headers()[name] end,
    get_method = ngx.req.get_method,
    get_path = function() return ngx.var.uri end,
  },
  response = { set_headers = set_headers, exit = exit, error = exit_with_error },
  log = {
    err = function(...) ngx.log(ngx.ERR, ...) end,
    set_serialize_value = function(name, value) ngx.log(ngx.NOTICE, ("for log plugins: %q:%q"):format(name:match("%.(.*)"), value)) end,
  },
  ctx = setmetatable({}, { __index = function() return ngx.ctx.of_plugin end }),
}

local function from_base64url(text) return ngx.decode_base64((text:gsub("-", "+"):gsub("_", "/"))) end

-- Debian's nginx has no JSON parser. This one is enough for texts without brackets and escapes.
local function from_json(text)
  return assert(loadstring("return " .. text:gsub("%[", "{"):gsub("%]", "}"):gsub('(%b""):', "[%1]="):gsub("null", "ngx.null")))()
end

local function hmac_sha256(secret, text)
  local digest = ffi.new("char[32]")
  ffi.C.HMAC(ffi.C.EVP_sha256(), secret, #secret, text, #text, digest, nil)
  return ffi.string(digest, 32)
end

local jwt_parser = {}

function jwt_parser:new(token)
  local signed, claims, signature = token:match("^([^.]*%.([^.]*))%.(.*)$")
  return { signed = signed, claims = from_json(from_base64url(claims)), signature = from_base64url(signature) }
end

local handlers = { jwt = {}, ["key-auth"] = {}, ["ai-proxy"] = {}, ["post-function"] = {} }
local by_priority = { "jwt", "key-auth", "starling", "ai-proxy", "post-function" }

handlers.jwt.access = function(_, conf)
  local token = (ngx.var.http_authorization or ""):match("^Bearer (.*)")
  local jwt = token and jwt_parser:new(token)
  for _, consumer in ipairs(jwt and declared.consumers or {}) do
    local credential = named(consumer.jwt_secrets or {}, "key", jwt.claims.iss)
    if credential and jwt.signature == hmac_sha256(credential.secret, jwt.signed) then
      ngx.ctx.consumer, ngx.ctx.credential, pdk.ctx.shared.authenticated_jwt_token = consumer, credential, token
    end
  end
  ngx.ctx.consumer = ngx.ctx.consumer or conf.anonymous and named(declared.consumers, "username", conf.anonymous)
  if not ngx.ctx.consumer then return exit_with_error(401, "Unauthorized") end
end

handlers["key-auth"].access = function()
  for _, consumer in ipairs(declared.consumers) do
    local credential = named(consumer.keyauth_credentials or {}, "key", ngx.var.http_apikey)
    if credential then ngx.ctx.consumer, ngx.ctx.credential = consumer, credential end
  end
  if not ngx.ctx.consumer then return exit_with_error(401, "Unauthorized") end
end

handlers["ai-proxy"].access = function()
  ngx.req.read_body()
  ngx.req.set_header("Accept-Encoding", "gzip, identity")
  ngx.ctx.buffered_proxying = not ngx.req.get_body_data():find('"stream": true')
end

for _, phase in ipairs({ "access", "header_filter", "body_filter", "log" }) do
  handlers["post-function"][phase] = function(_, conf)
    for _, code in ipairs(conf[phase] or {}) do assert(loadstring(code))() end
  end
end

local function apply_schema(record, config)
  local known = {}
  for _, field in ipairs(record.shorthand_fields or {}) do config[next(field)] = nil end
  for _, field in ipairs(record.fields) do
    local name, definition = next(field)
    known[name] = definition
    if config[name] == nil then config[name] = definition.default end
  end
  for name, value in pairs(config) do
    local definition = assert(known[name], name .. ": unknown field")
    if definition.fields then apply_schema(definition, value) end
    if definition.custom_validator then assert(definition.custom_validator(value)) end
  end
  if record.custom_validator then assert(record.custom_validator(config)) end
end

local function move_to_top(kind)
  declared[kind] = declared[kind] or {}
  for _, service in ipairs(declared.services) do
    for _, each in ipairs(service[kind] or {}) do
      each.service = service.name
      table.insert(declared[kind], each)
    end
  end
end

function stand_in.init(configuration)
  declared = configuration
  move_to_top("routes")
  move_to_top("plugins")
  local timer_at = ngx.timer.at
  ngx.timer.at = function(...) return ngx.worker.exiting() or timer_at(...) end
  rawset(_G, "native_timer_at", timer_at)
  rawset(_G, "kong", pdk)
  package.loaded["kong.tools.gzip"] = { inflate_gzip = inflate_gzip }
  package.loaded["kong.plugins.jwt.jwt_parser"] = jwt_parser
  package.loaded["kong.db.schema"] = { valid_types = { json = true } }
  package.loaded["kong.db.schema.typedefs"] = { header_name = {}, path = {}, protocols_http = {} }
  handlers.starling = require("kong.plugins.starling.handler")
  for _, plugin in ipairs(declared.plugins) do
    if plugin.name == "starling" then apply_schema(require("kong.plugins.starling.schema").fields[2].config, plugin.config) end
    plugin.config.route_id, plugin.config.service_id = plugin.route, plugin.service
  end
end

-- Kong takes the most specific plugin of a name. Here that must be the last one.
local function config_of(name)
  local context, found = ngx.ctx, nil
  for _, plugin in ipairs(declared.plugins) do
    local function fits(kind, field) return not plugin[kind] or plugin[kind] == (context[kind] or {})[field] end
    if plugin.name == name and fits("route", "name") and fits("service", "name") and fits("consumer", "username") then found = plugin end
  end
  return found and found.config
end

function stand_in.run(phase)
  for _, name in ipairs(by_priority) do
    local handler, config = handlers[name], config_of(name)
    local run = config and handler[phase]
    if run and phase == "access" then
      local running = coroutine.create(run) -- without a variable, Lua would collect it while it waits
      assert(coroutine.resume(running, handler, config))
    elseif run then
      run(handler, config)
    end
  end
end

local function matches(route)
  return (not route.hosts or route.hosts[1] == ngx.var.host) and (not route.paths or ngx.var.uri:find(route.paths[1], 1, true) == 1)
end

function stand_in.access()
  local context = ngx.ctx
  for _, route in ipairs(declared.routes) do
    if matches(route) then context.route = route end
  end
  context.service, context.of_plugin = named(declared.services, "name", context.route.service), {}
  ngx.var.service_url = context.service.url
  stand_in.run("access")
  if not context.buffered_proxying then return end
  local answer = ngx.location.capture("/buffered", { method = ngx.HTTP_POST, copy_all_vars = true })
  return exit(answer.status, answer.body, answer.header)
end

return stand_in
