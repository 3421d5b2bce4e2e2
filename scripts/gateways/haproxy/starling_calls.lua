-- What calls.cfg needs beside starling.lua: the caller's key, and the cost of each call.
--
-- The action `lua.starling_key` sets txn.starling_principal to the API key and marks it as a secret, if the request has one.
-- It sets txn.starling_two_keys if the request has different ones, unless one is in the header that
-- txn.starling_verified_header names.
-- The filter `lua.starling_usage` keeps txn.starling_report at the lease and what the call has cost so far, because a client can
-- leave at any time. It only reads: no piece of the answer waits or changes.
local usage = require("starling_usage")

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
    if self.call:begin(status, function(name) return headers[name] and headers[name][0] end) then
      filter.register_data_filter(self, message.channel)
    end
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
