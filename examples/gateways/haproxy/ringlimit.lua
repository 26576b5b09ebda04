-- HAProxy checks each request with ringlimit. Requires HAProxy 2.5 or later. Edit the
-- lines marked RINGLIMIT.
local address = "127.0.0.1:7709" -- must match `listen ringlimit` in haproxy.cfg
local when_gone = "open" -- RINGLIMIT: open or closed, when no node answers
local token = "TOKEN" -- RINGLIMIT: the token, if the nodes have a token_file

-- Converts a header's values, which HAProxy indexes from 0, to a Lua list.
local function list(values)
  local all = {}
  for i = 0, values and #values or -1 do table.insert(all, values[i]) end
  return all
end

-- Send only these headers, so that clients cannot forge others that ringlimit trusts.
local function question(txn)
  local sent = txn.http:req_get_headers()
  local hops = list(sent["x-forwarded-for"]) -- ringlimit decides which proxies to trust
  table.insert(hops, txn.sf:src())
  return {
    ["host"]               = { "ringlimit" },
    ["connection"]         = { "close" }, -- stops HAProxy from resending a check when a reused connection breaks
    ["ringlimit-token"]    = { token },
    ["x-api-key"]          = list(sent["x-api-key"]), -- RINGLIMIT: the header of identity.key
    -- ["cf-connecting-ip"] = list(sent["cf-connecting-ip"]), -- RINGLIMIT: the header of identity.client_ip_header
    -- haproxy.cfg has removed the client's own copies of these four.
    ["x-tier"]             = list(sent["x-tier"]),
    ["x-account"]          = list(sent["x-account"]),
    ["x-auth-user"]        = list(sent["x-auth-user"]),
    ["x-org-id"]           = list(sent["x-org-id"]), -- RINGLIMIT: the headers of identity.attributes
    ["x-forwarded-host"]   = list(sent["host"]),
    ["x-forwarded-for"]    = { table.concat(hops, ", ") },
    ["x-forwarded-method"] = { txn.sf:method() },
    ["x-forwarded-uri"]    = { txn.sf:pathq() },
    -- These headers identify a CORS preflight request, which needs no API key.
    ["origin"]             = list(sent["origin"]),
    ["access-control-request-method"] = list(sent["access-control-request-method"]),
  }
end

-- Retries only if nothing was counted. That is the case after a mistake, or after a 503 without
-- RateLimit-Policy (the node is joining or has left).
local function ask(headers)
  local failure -- nil in an outage
  for _ = 1, 3 do
    local client = core.httpclient() -- for one request
    -- This raises an error if the request is too large to send, and haproxy.cfg then answers 503.
    local answer = client:get{ url = "http://" .. address .. "/v1/authorize?unidentified_status=400", headers = headers }
    if not answer or not answer.headers then break end
    if answer.status >= 401 and answer.status <= 405 then -- the token, the port or the path is wrong
      failure = { status = 503, headers = {} } -- a mistake does not end by itself, so it never fails open
    elseif answer.status < 500 or answer.headers["ratelimit-policy"] then
      return answer
    elseif answer.status ~= 503 then
      break
    end
  end
  return failure
end

local denial_headers = {
  "RateLimit", "RateLimit-Policy", "X-RateLimit-Limit", "X-RateLimit-Remaining", "X-RateLimit-Reset",
  "Retry-After", "X-Should-Retry", "Cache-Control", "Content-Type",
}

local function refuse(txn, answer)
  local reply = txn:reply{ status = answer.status }
  for _, name in ipairs(denial_headers) do
    local values = answer.headers[name:lower()]
    if values then reply:add_header(name, values[0]) end
  end
  if answer.status == 429 and txn.sf:req_hdr("content-type"):find("^application/grpc") then
    -- gRPC clients treat a 429 as UNAVAILABLE and retry immediately, so send a gRPC status.
    reply:set_status(200)
    reply:del_header("Content-Type")
    reply:add_header("Content-Type", "application/grpc")
    reply:add_header("grpc-status", "8") -- RESOURCE_EXHAUSTED
    reply:add_header("grpc-message", "rate limit exceeded")
  else
    reply:set_body(answer.body or "")
  end
  txn:done(reply)
end

-- haproxy.cfg sets these headers of an allowed request's response from these variables.
local header_variables = {
  ["ratelimit"]             = "txn.ringlimit",
  ["ratelimit-policy"]      = "txn.ringlimit_policy",
  ["x-ratelimit-limit"]     = "txn.ringlimit_limit",
  ["x-ratelimit-remaining"] = "txn.ringlimit_remaining",
  ["x-ratelimit-reset"]     = "txn.ringlimit_reset",
}

core.register_action("ringlimit", { "http-req" }, function(txn)
  local answer = ask(question(txn))
  if not answer then
    if when_gone == "open" then txn:set_var("txn.ringlimit_result", "unchecked") end
  elseif answer.status == 200 then
    txn:set_var("txn.ringlimit_result", "allowed")
    for name, variable in pairs(header_variables) do
      local values = answer.headers[name]
      if values then txn:set_var(variable, values[0]) end
    end
  else
    refuse(txn, answer)
  end
end, 0)
