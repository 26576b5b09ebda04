about: >-
  Three small nodes are offered twice and ten times their peak rate, through each protocol. Owners keep deciding at
  70% of the peak or more, memory is bounded, all nodes stay alive and ready, and used-up keys get nothing.
nodes: 3
needs: 3
serve: [--deadline=100ms, --envoy-deadline=100ms] # on a fifth of a core, one garbage collection outlasts the defaults
counters:
  - {name: day, algorithm: sliding_window_log, limit: 5, window: 24h, keys: 50}
steps:
  - fill_at_each_node: 60s
  - load: {steady: 20}
  - overload: {protocol: stream, percent: 15, in_flight: 4096, times: [2, 10], for: 10s}
  - overload: {protocol: grpc, percent: 20, in_flight: 1024, times: [2, 10], for: 30s}
  - overload: {protocol: envoy, percent: 20, in_flight: 1024, times: [2, 10], for: 10s}
  - overload: {protocol: http, percent: 20, in_flight: 1024, times: [2, 10], for: 10s}
  - load: {}
  - settle: 5s
  - fill: 60s
bounds: {extra: 0, stays_used_up: true, unanswered: any, ownerless: any}
