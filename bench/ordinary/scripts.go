package main

// bucketScript takes one token from the bucket KEYS[1]. It returns whether it did (1 or 0), the tokens that
// remain, and the microseconds to wait. It does the least that such a script can, one GET and one SET:
// a bucket is a single string that says when it will be full again, and that expires then. The arguments are
// the window and the time to refill one token, in microseconds.
const bucketScript = `
local t = redis.call('TIME')
local now = t[1] * 1000000 + t[2]
local full = tonumber(redis.call('GET', KEYS[1]) or now)
if full < now then full = now end
local window, each = tonumber(ARGV[1]), tonumber(ARGV[2])
local after = full + each
if after - now > window then
  return {0, math.floor((window - (full - now)) / each), math.ceil(after - now - window)}
end
redis.call('SET', KEYS[1], string.format('%.3f', after), 'PX', math.ceil((after - now) / 1000) + 1)
return {1, math.floor((window - (after - now)) / each), 0}
`

// quotaScript takes one token from the bucket KEYS[1] as bucketScript does, and counts the request in the quotas KEYS[2]
// and KEYS[3]. It changes all three or none. After the arguments of bucketScript come the limits of the quotas, which
// last for a day and for 30 days from their first request.
const quotaScript = `
local t = redis.call('TIME')
local now = t[1] * 1000000 + t[2]
local full = math.max(now, tonumber(redis.call('GET', KEYS[1]) or now))
local window, each = tonumber(ARGV[1]), tonumber(ARGV[2])
local after = full + each
if after - now > window then
  return {0, 0, math.ceil(after - now - window)}
end
for i = 2, 3 do
  if tonumber(redis.call('GET', KEYS[i]) or 0) >= tonumber(ARGV[i + 1]) then return {0, 0, 0} end
end
if redis.call('INCR', KEYS[2]) == 1 then redis.call('EXPIRE', KEYS[2], 86400) end
if redis.call('INCR', KEYS[3]) == 1 then redis.call('EXPIRE', KEYS[3], 2592000) end
redis.call('SET', KEYS[1], string.format('%.3f', after), 'PX', math.ceil((after - now) / 1000) + 1)
return {1, math.floor((window - (after - now)) / each), 0}
`
