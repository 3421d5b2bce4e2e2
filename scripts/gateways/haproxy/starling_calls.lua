-- What calls.cfg needs beside starling.lua: the caller's key, and the cost and the end of each call.
--
-- The action `lua.starling_key` sets txn.starling_principal to the API key and marks it as a secret, if the request has one.
-- It sets txn.starling_two_keys if the request has different ones, unless one is in the header that
-- txn.starling_verified_header names.
-- The filter `lua.starling_usage` keeps txn.starling_report at the lease and what the call has cost so far, because a client can
-- leave at any time. It only reads: no piece of the answer waits or changes. It also tells starling.lua which calls still run, so
-- that their slots are renewed.
local usage = require("starling_usage")

-- starling.lua is loaded first and shares this table. If it does not, it promises no renewals.
local open_calls, calls_count = package.loaded.starling_open_calls or {}, 0

core.register_action("starling_key", { "http-req" }, function(txn)
  local headers = txn.http:req_get_headers()
  local key = usage.key(function(name)
    local values = {}
    for _, value in pairs(headers[name] or {}) do values[#values + 1] = value end -- HAProxy counts from 0
    return values
  end, txn:get_var("txn.starling_verified_header"))
  if key == false then txn:set_var("txn.starling_two_keys", 1) end
  if not key then return end
  txn:set_var("txn.starling_principal", key)
  txn:set_var("txn.starling_secret", 1)
end)

local Filter = { id = "starling_usage", flags = filter.FLT_CFG_FL_HTX }
Filter.__index = Filter

function Filter.new() return setmetatable({}, Filter) end

-- HAProxy calls this and `end_analyze` once for each direction. The response's may never start.
function Filter:start_analyze(txn, channel)
  if channel:is_resp() then
    self.is_responding = true
    return
  end
  calls_count = calls_count + 1
  self.number, self.is_requesting, open_calls[calls_count] = calls_count, true, self
  txn:set_var("txn.starling_call", self.number)
end

function Filter:end_analyze(_, channel)
  if channel:is_resp() then self.is_responding = false else self.is_requesting = false end
  if self.number and not self.is_requesting and not self.is_responding then open_calls[self.number] = nil end
end

function Filter:note(txn) txn:set_var("txn.starling_report", self.lease .. "&" .. self.call:report()) end

function Filter:http_headers(txn, message)
  if not message:is_resp() then
    self.lease = txn:get_var("txn.starling_lease")
    if not self.lease then return end
    self.call = usage.new(txn.f:method(), 0, txn.f:path())
    filter.register_data_filter(self, message.channel)
  elseif self.call then
    local headers = message:get_headers()
    local status = tonumber(message:get_stline().code)
    if status < 200 and status ~= 101 then return end -- the real answer follows
    local is_read = self.call:begin(status, function(name) return headers[name] and headers[name][0] end)
    -- Without a data filter, HAProxy calls `end_analyze` as soon as a WebSocket begins.
    if is_read or status == 101 then filter.register_data_filter(self, message.channel) end
    txn:set_var("txn.starling_answered", 1)
  else
    return
  end
  self:note(txn)
end

function Filter:http_payload(txn, message)
  if message:is_resp() then
    self.call:feed(message:body() or "")
  else
    self.call.request_bytes = self.call.request_bytes + #(message:body() or "")
  end
  self:note(txn)
end

core.register_filter("starling_usage", Filter, function(each) return each end)
