tiers:
  default:
    - {name: all, algorithm: sliding_window_log, limit: 100, window: 60s}
  free:
    - {name: charges, route_pattern: "POST /v1/charges", algorithm: token_bucket, limit: 100, window: 1m, burst: 20, priority: 3}
    - {name: reads, route_pattern: "GET /v1/users/{id}", by: [client, route], algorithm: sliding_window_counter, limit: 1000, window: 90s}
    - {name: exports, route_pattern: "POST /v1/exports/", algorithm: fixed_window, limit: 10, window: day, timezone: Europe/Berlin, on_failure: deny, durability: sync}
    - {name: regions, by: [client, attribute region], on_missing: deny, algorithm: leaky_bucket, limit: 50, window: 1s, retry_jitter: none}
    - {name: health, route_pattern: "GET /health", unlimited: true}
clients:
  cust_42: {tier: free}
  cust_7: {rules: [{name: charges, algorithm: fixed_window, limit: 5, window: month}]}
