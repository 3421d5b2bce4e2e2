-- What a call to a language model has cost, read from its answer while that passes through a gateway. For Lua 5.1 to 5.4 and LuaJIT.
-- The folders of all gateways have the same file.
--
--   local call = usage.new(method, request_bytes, path)
--   call:begin(status, header)     -- the answer's head; header(name) returns a value or nil
--   call:feed(piece)               -- its body, cut anywhere
--   call:report()                  -- at any time: "input_tokens=12&cached_tokens=0&output_tokens=30&model=x", for /v1/report
--
-- The body is one JSON object or many: server-sent events, lines, or an array. The scanner follows their structure, and reads a number
-- only at a path of `event` below. Callers can fill strings, tool arguments and echoed fields, but none of these is on such a path.
-- It keeps a few counters and one short string, however long or deep the answer is.

local usage = {}

local byte, find, sub, floor, ceil, max = string.byte, string.find, string.sub, math.floor, math.ceil, math.max

-- For estimates. docs/models.md explains them.
local bytes_per_token = 4
local upload_tokens_max = 1000
local single_token_bytes_max = 6 -- if events have no more text than this on average, the server sends each token by itself

local kept_bytes_max = 200 -- of a key, a number or the name of a model
local count_max = 1e12

-- The paths. Each table is a JSON value: names lead to the members of an object, [1] says what a string or number is.
-- A count has its name in [2], and [3] if its values add up. [4] is for other members whose names speak of tokens.
-- An array stands for each of its elements.
local text = { "text" } -- written by the model; in an object, all strings are
local model = { "model" }
local failure = { "failure" } -- unless it is null
local function count(name) return { "count", name } end
local function sum(name) return { "count", name, true } end

local unread = count("unread") -- a number of tokens in a usage, with a name that is not known here
local iterations = { -- Anthropic: the steps of a call. The fields beside them leave some out
  input_tokens = sum("input"), output_tokens = sum("output"), type = { "step" },
  cache_read_input_tokens = sum("cache_read"), cache_creation_input_tokens = sum("cache_written"),
}

-- `prompt` includes the tokens of a cache. `input` includes `cached` and `written`, but not `cache_read` and `cache_written`.
local function usage_with(output)
  local details = { cached_tokens = count("cached"), cache_write_tokens = count("written"), cache_creation_tokens = count("written") }
  return {
    [4] = unread,
    prompt_tokens = count("prompt"), input_tokens = count("input"), total_tokens = count("total"),
    completion_tokens = count(output), output_tokens = count(output),
    prompt_tokens_details = details, input_tokens_details = details,
    num_cached_tokens = count("cached"), -- Mistral
    -- Anthropic
    cache_read_input_tokens = count("cache_read"), cache_creation_input_tokens = count("cache_written"), iterations = iterations,
    -- Gemini's Interactions
    total_input_tokens = count("prompt"), total_tool_use_tokens = count("tool_input"), total_cached_tokens = count("cached"),
    total_output_tokens = count(output), total_thought_tokens = count("thoughts"),
    -- Bedrock's Converse
    inputTokens = count("input"), outputTokens = count(output), totalTokens = count("total"),
    cacheReadInputTokens = count("cache_read"), cacheWriteInputTokens = count("cache_written"),
  }
end

local chat_message = {
  content = text, reasoning = text, reasoning_content = text, refusal = text, tool_calls = { ["function"] = text },
}

local event = {
  model = model, id = { "id" }, error = failure, type = { "type" },
  usage = usage_with("output"), x_groq = { usage = usage_with("output") },
  -- OpenAI: chat, completions; responses, whole and streamed. `response` is a string in Ollama, and `delta` an object in Anthropic.
  choices = { text = text, delta = chat_message, message = chat_message },
  output = { content = { text = text }, arguments = text, message = { content = text } }, -- `message` is Bedrock's
  response = { "text", model = model, error = failure, usage = usage_with("output") },
  delta = { "text", text = text, thinking = text, partial_json = text, arguments = text },
  -- Anthropic. `message` begins a stream; in Ollama it has the text.
  content = { "text", text = text, thinking = text, input = text },
  message = { model = model, usage = usage_with("output_at_start"), content = text, thinking = text, tool_calls = text },
  -- Gemini
  modelVersion = model,
  candidates = { content = { parts = { text = text, functionCall = text } }, finishReason = { "finish" } },
  usageMetadata = {
    promptTokenCount = count("input_so_far"), toolUsePromptTokenCount = count("tool_input"), cachedContentTokenCount = count("cached"),
    candidatesTokenCount = count("output"), thoughtsTokenCount = count("thoughts"),
  },
  interaction = { model = model, usage = usage_with("output") }, steps = { content = { text = text }, arguments = text },
  -- Ollama
  thinking = text, prompt_eval_count = count("evaluated"), eval_count = count("output"),
  -- Answers of the endpoints that only count the tokens of a request.
  input_tokens = count("only_counted"), totalTokens = count("only_counted"), inputTokens = count("only_counted"),
  max_model_len = count("only_counted"),
}
local unknown = {}

-- The scanner's states. Each reads from `piece` at `at`, and returns where to go on, or nil if the piece is used up.
local between_events, in_data_line, in_other_line, in_object, in_other_object, in_string, after_backslash, in_number

local quote, comma, open_brace, close_brace, open_bracket, close_bracket, letter_d = byte('",{}[]d', 1, 7)

local function open_object(call, path)
  local depth = call.depth + 1
  call.depth, call.paths[depth], call.arrays[depth] = depth, path, 0
  call.value, call.state = nil, in_object -- no value: a key comes next
end

local function end_event(call)
  if call.event_has_output then call.text_bytes, call.text_events = 0, 0 end
  call.has_event, call.event_has_output, call.event_has_text, call.state = true, false, false, between_events
end

local function keep(call, piece, from, to)
  if #call.kept <= kept_bytes_max then call.kept = call.kept .. sub(piece, from, math.min(to, from + kept_bytes_max)) end
end

local function take_string_part(call, piece, from, to)
  if call.kind == "text" then
    call.text_bytes = call.text_bytes + to - from + 1
    if not call.event_has_text then call.event_has_text, call.has_text, call.text_events = true, true, call.text_events + 1 end
  elseif call.kind == "key" or call.kind == "model" or call.kind == "step" or call.kind == "type"
    or call.kind == "id" and call.stored_id then
    keep(call, piece, from, to)
  end
end

local escapes = { b = "\b", f = "\f", n = "\n", r = "\r", t = "\t" }

local function utf8_of(code)
  if code < 0x80 then return string.char(code) end
  local tail, lead_max = "", 0x3F
  while code > lead_max do tail, code, lead_max = string.char(0x80 + code % 0x40) .. tail, floor(code / 0x40), floor(lead_max / 2) end
  return string.char(0xFE - 2 * lead_max + code) .. tail
end

-- The text of a JSON string. Python's servers write all that is not ASCII as \uXXXX.
local function unescaped(written)
  local parts, at = {}, 1
  for stop, letter in written:gmatch("()\\(.)") do
    if stop >= at then
      parts[#parts + 1] = sub(written, at, stop - 1)
      local high, low = written:match("^\\u([dD][89abAB]%x%x)\\u([dD][c-fC-F]%x%x)", stop)
      local single = written:match("^\\u(%x%x%x%x)", stop)
      local code = high and 0x10000 + (tonumber(high, 16) - 0xD800) * 0x400 + tonumber(low, 16) - 0xDC00 or single and tonumber(single, 16)
      parts[#parts + 1], at = code and utf8_of(code) or escapes[letter] or letter, stop + (high and 12 or single and 6 or 2)
    end
  end
  return table.concat(parts) .. sub(written, at)
end

function between_events(call, piece, at)
  at = find(piece, "[^%s,%[%]]", at)
  if not at then return nil end
  local found = byte(piece, at)
  if found == open_brace then
    open_object(call, event)
  else
    call.state = found == letter_d and in_data_line or in_other_line -- of the fields of an event, only `data` begins with d
  end
  return at + 1
end

function in_data_line(call, piece, at)
  at = find(piece, "[{\r\n]", at)
  if at then call.state = between_events end
  return at
end

function in_other_line(call, piece, at)
  at = find(piece, "[\r\n]", at)
  if at then call.state = between_events end
  return at
end

function in_object(call, piece, at)
  local depth, value = call.depth, call.value
  local kind, arrays = not value and "key" or value[1], call.arrays[depth]
  at = find(piece, arrays > 0 and '["{}%[%]]' or kind == "count" and '["{}%[,%d-]' or '["{}%[,]', at)
  if not at then return nil end
  local found = byte(piece, at)
  if found == quote then
    call.kind, call.kept, call.state = kind, "", in_string
  elseif found == comma then
    call.value = nil
  elseif found == open_brace then
    call.has_failed = call.has_failed or value == failure
    if value and value ~= unknown and value ~= text then
      open_object(call, value)
    else
      call.kind, call.other_depth, call.state = value == text and "text" or nil, 1, in_other_object
    end
  elseif found == close_brace then
    call.value, call.depth = call.paths[depth], depth - 1
    if depth == 1 then end_event(call) end
  elseif found == open_bracket or found == close_bracket then
    call.arrays[depth] = arrays + (found == open_bracket and 1 or -1)
  else
    call.kept, call.state = "", in_number
    return at
  end
  return at + 1
end

-- No path leads into this object, so only its end matters.
function in_other_object(call, piece, at)
  at = find(piece, '["{}]', at)
  if not at then return nil end
  local found = byte(piece, at)
  if found == quote then
    call.state = in_string
  else
    call.other_depth = call.other_depth + (found == open_brace and 1 or -1)
    if call.other_depth == 0 then call.state = in_object end
  end
  return at + 1
end

function in_string(call, piece, at)
  local stop, kind = find(piece, '["\\]', at), call.kind
  if kind and stop ~= at then take_string_part(call, piece, at, stop and stop - 1 or #piece) end
  if not stop then return nil end
  if byte(piece, stop) ~= quote then
    if kind == "key" or kind == "model" then keep(call, piece, stop, stop) end
    call.state = after_backslash
    return stop + 1
  end
  call.state = call.other_depth > 0 and in_other_object or in_object
  if kind == "key" then
    local path = call.paths[call.depth]
    call.value = path[call.kept] or path[4] and find(call.kept, "[Tt]oken") and path[4] or unknown
    if call.value == iterations then call.has_old_sums = true end -- streams repeat the whole list
  elseif kind == "model" and call.kept ~= "" and #call.kept <= kept_bytes_max then
    call.model = call.kept
  elseif kind == "failure" or kind == "type" and call.kept == "error" then
    call.has_failed = true
  elseif kind == "finish" then
    call.finished = true
  elseif kind == "step" and call.kept ~= "message" and call.kept ~= "compaction" then
    call.has_other_model = true -- of an advisor or a fallback, with prices of its own
  elseif kind == "id" and call.kept == call.stored_id then
    call.is_free = true
  end
  return stop + 1
end

function after_backslash(call, piece, at)
  take_string_part(call, piece, at, at)
  call.state = in_string
  return at + 1
end

function in_number(call, piece, at)
  local stop = find(piece, "[^%d.eE+-]", at)
  keep(call, piece, at, stop and stop - 1 or #piece)
  if not stop then return nil end
  local name, number = call.value[2], #call.kept <= kept_bytes_max and tonumber(call.kept)
  local is_valid = number and number >= 0 and number <= count_max
  if is_valid and call.value[3] then
    if call.has_old_sums then call.sums, call.has_old_sums = {}, false end
    call.sums[name] = math.min((call.sums[name] or 0) + floor(number), count_max)
  elseif is_valid and (number > 0 or call.value ~= unread) then
    call.counts[name] = floor(number) -- streams repeat their counts, and the last one holds
    if number > 0 and (name == "output" or name == "total") then call.event_has_output = true end
  end
  call.state = in_object
  return stop
end

local Call = {}
Call.__index = Call

-- Where the APIs take files. Not every gateway knows the request's media type when the answer comes.
local upload_paths = {
  "/files/?$", "/uploads/[^/]+/parts$", "/audio/trans%a+$", "/images/edits$", "/images/variations$", "/api/blobs/[^/]+$",
}

local function is_upload(path)
  for _, pattern in ipairs(upload_paths) do
    if find(path, pattern) then return true end
  end
  return false
end

-- `request_bytes` and `is_upload` may be set later, as fields. `path` may have a query.
function usage.new(method, request_bytes, path)
  path = (path or ""):match("^[^?]*")
  return setmetatable({
    -- Only a POST makes a model work. A GET of a stored answer has its usage a second time.
    is_free = method ~= "POST", request_bytes = request_bytes or 0, is_upload = is_upload(sub(path, -kept_bytes_max)),
    -- So has the POST that edits one. The client chooses the path, so the answer must confirm it, here by its id.
    stored_id = #path <= kept_bytes_max and path:match("/chat/completions/([^/]+)$"), tokenizes = sub(path, -9) == "/tokenize",
    depth = 0, other_depth = 0, paths = {}, arrays = {}, counts = {}, sums = {},
    text_bytes = 0, text_events = 0, -- since the last count of the output
  }, Call)
end

-- Returns whether the body is of interest.
function Call:begin(status, header)
  -- A node refuses what is no amount, and that must not make the call free.
  local told = (header("x-tokens") or ""):gsub("%.0*$", "")
  self.told_tokens = #told <= 12 and told:match("^%d+$") or nil
  if status == 101 then self.told_tokens = self.told_tokens or "-" end -- a WebSocket: not known
  self.is_free = self.is_free or status >= 300
  local media_type = (header("content-type") or ""):lower()
  local is_json = find(media_type, "json", 1, true) or find(media_type, "event-stream", 1, true) -- plain text is all the model's
  if is_json and not self.is_free and (header("content-encoding") or "identity") == "identity" then self.state = between_events end
  return self.state ~= nil
end

function Call:feed(piece)
  local at, last = self.state and 1, #piece
  while at and at <= last do at = self.state(self, piece, at) end
end

-- Returns the input tokens with those of a cache, those that were read from it, and those that were written to it.
local function input_of(counts)
  local read, written = counts.cache_read or 0, counts.cache_written or 0
  local input = counts.prompt or counts.input_so_far or counts.evaluated
    or (counts.input or 0) + ((counts.cached or counts.written) and 0 or read + written)
  return input + (counts.tool_input or 0), max(counts.cached or 0, read), max(counts.written or 0, written)
end

-- Returns input, cached and output tokens, whether a part of them is an estimate, and the tokens written to a cache.
function Call:tokens()
  local counts = self.counts
  local input, cached, written = input_of(counts)
  if input_of(self.sums) > input then input, cached, written = input_of(self.sums) end
  local output = max((counts.output or counts.output_at_start or 0) + (counts.thoughts or 0), self.sums.output or 0)
  local is_estimate = counts.output_at_start and not counts.output or counts.input_so_far and self.has_text and not self.finished
  -- A usage that is not understood. With a total, no token is missing.
  is_estimate = is_estimate or self.has_other_model
    or not counts.total and (counts.unread or (counts.prompt or counts.input) and not counts.output)
  if input == 0 and counts.total then input, is_estimate = max(counts.total - output, 0), true end
  output = max(output, (counts.total or 0) - input) -- some servers have the reasoning only in the total
  if input == 0 then
    input, is_estimate = max(ceil(self.request_bytes / bytes_per_token), 1), true
    -- A client can call a prompt an upload, but then the answer has a model's text.
    if self.is_upload and not self.has_text then input = math.min(input, upload_tokens_max) end
  end
  if self.text_events > 0 and not self.event_has_output then
    local by_event = self.text_bytes <= single_token_bytes_max * self.text_events
    output, is_estimate = output + (by_event and self.text_events or ceil(self.text_bytes / bytes_per_token)), true
  end
  cached = math.min(cached, input)
  return input, cached, output, is_estimate and true or false, math.min(written, input - cached)
end

local function percent_encoded(character) return string.format("%%%02X", byte(character)) end

function Call:report()
  local told = self.told_tokens and "tokens=" .. self.told_tokens
  local only_counts = self.counts.only_counted or self.tokenizes and self.has_event and not next(self.counts)
  local is_refused = self.has_failed and input_of(self.counts) + (self.counts.output or 0) + (self.counts.total or 0) == 0
  if self.is_free or (only_counts or is_refused) and not self.has_text then return told or "tokens=0" end
  local input, cached, output, is_estimate, written = self:tokens()
  if self.model ~= self.encoded_model then
    -- In a line of a log, a report begins at the last "starling-lease".
    self.encoded_model = self.model
    self.model_part = "&model=" .. unescaped(self.model):gsub("[^%w._-]", percent_encoded):gsub("starling%-", "starling%%2D")
  end
  if told and is_estimate then return told .. (self.model_part or "") end
  return string.format("%sinput_tokens=%d&cached_tokens=%d&output_tokens=%d%s%s%s", told and told .. "&" or "", input, cached, output,
    written > 0 and string.format("&cache_write_tokens=%d", written) or "", self.model_part or "", is_estimate and "&estimated=1" or "")
end

-- What the vendor's headers say of its own limits, as further parameters of a report. Azure sends -1 if it does not know.
function usage.vendor_counts(header)
  local function amount(name)
    local value = header(name) or ""
    return #value <= 12 and value:match("^%d+$") or nil
  end
  local parameters = ""
  for _, unit in ipairs({ "requests", "tokens", "input-tokens", "output-tokens" }) do
    local remaining, limit = amount("x-ratelimit-remaining-" .. unit), amount("x-ratelimit-limit-" .. unit)
    if unit == "requests" and not limit then remaining = nil end -- Azure then counts 10 s or a minute, and does not say which
    if not remaining and unit ~= "tokens" then -- Anthropic's `tokens` is whichever limit is tightest
      remaining, limit = amount("anthropic-ratelimit-" .. unit .. "-remaining"), amount("anthropic-ratelimit-" .. unit .. "-limit")
    end
    if remaining then parameters = ("%s&vendor_%s=%s/%s"):format(parameters, unit:gsub("-", "_"), remaining, limit or "-") end
  end
  return parameters
end

local key_headers = { "authorization", "x-litellm-api-key", "x-api-key", "x-goog-api-key", "api-key" }
local has_scheme = { authorization = true, ["x-litellm-api-key"] = true }

local function key_in(names, values)
  local key
  for _, name in ipairs(names) do
    for _, value in ipairs(values(name)) do
      value = value:match("^.*%S", find(value, "%S") or #value + 1) or "" -- servers drop the white space around a value
      if has_scheme[name] then -- some servers also take a key without a scheme
        value = value:match("^[Bb][Ee][Aa][Rr][Ee][Rr]%s+(.*)") or not find(value, "%s") and value:lower() ~= "bearer" and value or ""
      end
      -- Envoy joins two lines of Authorization with a comma.
      if value ~= "" and key and value ~= key or find(value:lower(), ",%s*bearer%s") then return false end
      if value ~= "" then key = value end
    end
  end
  return key
end

-- The caller's API key, as the SDKs send it; nil if there is none. values(name) returns the list of a request header's values.
-- Returns false if there are different keys: the server might verify one while a budget is charged for the other.
-- `verified_header` is optional. It names the header that the server prefers to all others, so a key there is the only one.
function usage.key(values, verified_header)
  if verified_header and #values(verified_header:lower()) == 1 then -- of several lines, a server may read only an empty one
    local key = key_in({ verified_header:lower() }, values)
    if key ~= nil then return key end
  end
  return key_in(key_headers, values)
end

return usage
