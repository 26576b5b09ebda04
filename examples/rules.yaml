# Example rules for a first cluster. docs/reference/rules.md explains every field.
#
# A tier is a named list of rules. A request can name its tier. Otherwise it uses the
# tier in its client's entry below, or the tier "default".
#
# Rules with the same `by` list compete. The first of these levels with a matching rule wins:
#   1. the client's rules with a route_pattern
#   2. the client's rules without a route_pattern
#   3. the tier's rules with a route_pattern
#   4. the tier's rules without a route_pattern
#   5. the tier "default"
# Within a level, the highest priority wins, then the most specific route_pattern. Rules
# that are still tied all apply. But only a quota (a window of a day or more) replaces a
# quota, and only a rule with a route replaces a route rule of "default", unless the rule
# is unlimited or has a higher priority. Rules with different `by` lists do not compete,
# so a request must pass all of them. If no rule matches, the request is allowed.

tiers:
  # Applies to requests without a tier, and when a request's own tier has no matching rule.
  default:
    - name: global
      by: [client]                   # one counter for each client; this is the default
      algorithm: sliding_window_log
      limit: 100
      window: 60s

  # An example of a pricing plan.
  free:
    - name: charges
      route_pattern: "POST /v1/charges"
      algorithm: token_bucket        # 100 per minute on average, in bursts of up to 20
      limit: 100
      window: 60s
      burst: 20
      on_failure: local              # if the counter's owner is unreachable, its replica decides
      durability: auto               # if the owner crashes, it loses at most 1% of the limit or 5 seconds' worth

    - name: user-reads
      route_pattern: "GET /v1/users/{id}"   # also matches HEAD, as in Go's http.ServeMux
      by: [client, route]
      algorithm: sliding_window
      limit: 1000
      window: 1m

    - name: exports
      route_pattern: "POST /v1/exports/"    # also matches every path below it
      algorithm: fixed_window
      limit: 10
      window: day                    # or week, month, year or a duration
      timezone: Europe/Berlin        # the day starts at midnight in this zone; the default is UTC
      on_failure: deny
      durability: sync               # each response waits for replication, so a crash loses no usage

    - name: per-region
      route_pattern: "GET /v1/search"
      by: [client, attribute region] # one counter for each combination of client and region
      on_missing: deny               # deny requests that have no region attribute
      algorithm: token_bucket
      limit: 50
      window: 1s

    - name: jobs
      route_pattern: job.enqueue     # a route can be any name, not only an HTTP path
      algorithm: leaky_bucket
      limit: 5
      window: 1s
      burst: 10

    - name: everything-else
      algorithm: sliding_window
      limit: 600
      window: 60s

  # Counts by IP address, for clients without an API key.
  anonymous:
    - name: per-ip
      by: [ip]
      on_missing: deny
      algorithm: sliding_window
      limit: 30
      window: 60s

  # One tier for each algorithm, so that you can compare them. Each allows an initial burst of 100.
  log:                               # exact: at most 100 in any 60 seconds
    - {name: log, algorithm: sliding_window_log, limit: 100, window: 60s}
  short:                             # at most 100 in any 60 seconds, and at least 90, with a log of only 20 entries
    - {name: short, algorithm: sliding_window, limit: 100, window: 60s}
  counter:                           # approximates the log, but stores only three numbers per counter
    - {name: counter, algorithm: sliding_window_counter, limit: 100, window: 60s}
  window:                            # 100 per clock minute, so up to 200 around the start of a minute
    - {name: window, algorithm: fixed_window, limit: 100, window: 60s}
  bucket:                            # 100 at once, then one more every 36 seconds
    - {name: bucket, algorithm: token_bucket, limit: 100, window: 1h}
  queue:                             # 10 per second; up to 99 requests wait in a queue
    - {name: queue, algorithm: leaky_bucket, limit: 10, window: 1s, burst: 99}
  police:                            # the same rate, but requests are allowed or denied without waiting
    - {name: police, algorithm: leaky_bucket, limit: 10, window: 1s, burst: 99, delay: false}

# Individual clients, listed by key. An entry can set the client's tier, give the client
# its own rules, or both.
clients:
  big-shop:
    tier: free
    rules:
      - name: more-charges           # replaces the tier's limit of 100 per minute
        route_pattern: "POST /v1/charges"
        algorithm: token_bucket
        limit: 500
        window: 60s
  status-page:
    rules:
      - {name: free-of-charge, unlimited: true}   # exempt from rules with by: [client] only
