-- Apache checks each request with ringlimit. Edit the lines marked RINGLIMIT.
local nodes = { { "127.0.0.1", 7700 }, { "127.0.0.1", 7710 }, { "127.0.0.1", 7720 } } -- RINGLIMIT: the nodes' HTTP addresses
local when_gone = "open" -- RINGLIMIT: open or closed, when no node answers
local token = "TOKEN" -- RINGLIMIT: the token, if the nodes have a token_file
local tls
-- TLS: tls = { ca = "/etc/apache2/ringlimit-ca.crt", name = "ringlimit.internal" }

local http, socket, ltn12 = require "socket.http", require "socket", require "ltn12"
http.TIMEOUT = 0.5 -- seconds; RINGLIMIT: longer than your leaky_bucket rules let a request wait

local function has_name(certificate, wanted)
  local alternative_names = certificate:extensions()["2.5.29.17"] or {}
  for _, name in ipairs(alternative_names.dNSName or {}) do
    if name:lower() == wanted:lower() then return true end
  end
  return false
end

-- Begins TLS on a connection. LuaSec verifies the certificate's CA, but not its name.
local function secure(connection)
  local ssl, try = require "ssl", connection.try
  tls.context = tls.context or try(ssl.newcontext{ mode = "client", protocol = "any", verify = "peer", cafile = tls.ca })
  connection.c = try(ssl.wrap(connection.c, tls.context))
  connection.c:settimeout(http.TIMEOUT)
  try(connection.c:dohandshake())
  try(has_name(connection.c:getpeercertificate(), tls.name), "the certificate is not for " .. tls.name)
end

local connect = socket.protect(function(node)
  local connection = http.open(node[1], node[2], socket.tcp)
  if tls then secure(connection) end
  return connection
end)

-- Sends one check. Returns nil if the node does not answer in time.
local converse = socket.protect(function(connection, headers)
  connection:sendrequestline("GET", "/v1/authorize?unidentified_status=400")
  connection:sendheaders(headers)
  local status = connection:receivestatusline()
  if not status or status == 408 then -- LuaSocket reports a timeout as 408
    connection:close()
    return nil
  end
  local answer, body = { status = status, headers = connection:receiveheaders() }, {}
  connection:receivebody(answer.headers, (ltn12.sink.table(body)))
  connection:close()
  answer.body = table.concat(body)
  return answer
end)

local function out_of_sockets(problem)
  return problem:find("Too many open files") or problem:find("Cannot assign requested address")
end

local away, turn = {}, 0 -- when to try each failed node again; the last node used

-- Retries on another node only if nothing was counted. That is the case after a failed
-- connection, a mistake, or a 503 without RateLimit-Policy (the node is joining or has left).
local function ask(r, headers)
  local failure -- nil in an outage
  for _ = 1, #nodes do
    turn = turn % #nodes + 1
    if (away[turn] or 0) <= socket.gettime() then
      local connection, problem = connect(nodes[turn])
      if problem then r:warn("cannot connect to ringlimit: " .. problem) end
      if problem and out_of_sockets(problem) then return { status = 503, headers = {}, body = "" } end
      local answer = connection and converse(connection, headers)
      if answer and answer.status >= 401 and answer.status <= 405 then -- the token, the port or the path is wrong
        failure = { status = 503, headers = {}, body = "" } -- a mistake does not end by itself, so it never fails open
      elseif answer and (answer.status < 500 or answer.headers["ratelimit-policy"]) then
        return answer
      else
        away[turn] = socket.gettime() + 1
        if connection and not (answer and answer.status == 503) then break end
      end
    end
  end
  return failure
end

local function has_body(r)
  return r.headers_in["Transfer-Encoding"] ~= nil or tonumber(r.headers_in["Content-Length"] or "0") ~= 0
end

-- Send only these headers, so that clients cannot forge others that ringlimit trusts.
local function question(r)
  local hops = r.headers_in["X-Forwarded-For"] -- ringlimit decides which proxies to trust
  return {
    ["host"]               = "ringlimit",
    ["connection"]         = "close",
    ["ringlimit-token"]    = token,
    ["x-api-key"]          = r.headers_in["X-API-Key"], -- RINGLIMIT: the header of identity.key
    -- ["cf-connecting-ip"] = r.headers_in["CF-Connecting-IP"], -- RINGLIMIT: the header of identity.client_ip_header
    -- ringlimit.conf has removed the client's own copies of these four.
    ["x-tier"]             = r.headers_in["X-Tier"],
    ["x-account"]          = r.headers_in["X-Account"],
    ["x-auth-user"]        = r.headers_in["X-Auth-User"],
    ["x-org-id"]           = r.headers_in["X-Org-Id"], -- RINGLIMIT: the headers of identity.attributes
    ["x-forwarded-host"]   = r.hostname,
    ["x-forwarded-for"]    = (hops and hops .. ", " or "") .. r.useragent_ip,
    ["x-forwarded-method"] = r.method,
    ["x-forwarded-uri"]    = r.unparsed_uri,
    -- These headers identify a CORS preflight request, which needs no API key and has no body.
    ["origin"]             = r.headers_in["Origin"],
    ["access-control-request-method"] = not has_body(r) and r.headers_in["Access-Control-Request-Method"] or nil,
  }
end

local function refuse(r, answer)
  r.status, r.content_type = answer.status, answer.headers["content-type"] or "text/plain"
  if answer.status == 429 and (r.headers_in["Content-Type"] or ""):find("^application/grpc") then
    -- gRPC clients treat a 429 as UNAVAILABLE and retry immediately, so send a gRPC status.
    r.status, r.content_type, answer.body = 200, "application/grpc", ""
    r.err_headers_out["grpc-status"] = "8" -- RESOURCE_EXHAUSTED
    r.err_headers_out["grpc-message"] = "rate limit exceeded"
  end
  r:add_output_filter("FIXUP_HEADERS_OUT") -- applies the site's Header directives, which DONE would skip
  r:write(answer.body)
  return apache2.DONE
end

-- Names the variable with the time of this address's last denial. Apache never frees such
-- variables, so all addresses share 4,096 of them.
local function last_denial(r)
  return "ringlimit-" .. r:md5(r.useragent_ip):sub(1, 3)
end

-- Apache cannot tell a slow node from a hung one. MaxRequestWorkers bounds the checks in flight,
-- and an address that was denied in the last 10 seconds does not fail open.
local function unanswered(r)
  local denied_at = r:ivm_get(last_denial(r)) or 0
  if when_gone ~= "open" or os.time() - denied_at < 10 then return 503 end
  r.notes["ringlimit"] = "unchecked" -- %{ringlimit}n in a LogFormat
  return apache2.DECLINED
end

local client_headers = {
  "RateLimit", "RateLimit-Policy", "X-RateLimit-Limit", "X-RateLimit-Remaining", "X-RateLimit-Reset",
  "Retry-After", "X-Should-Retry", "Cache-Control",
}

-- Allows a request with DECLINED, so that Apache goes on to your own access control.
function check(r)
  if not r.is_initial_req then return apache2.DECLINED end
  local answer = ask(r, question(r))
  if not answer then return unanswered(r) end
  if answer.status == 429 then r:ivm_set(last_denial(r), os.time()) end
  for _, name in ipairs(client_headers) do
    r.err_headers_out[name] = answer.headers[name:lower()]
  end
  if answer.status == 200 then return apache2.DECLINED end
  return refuse(r, answer)
end
