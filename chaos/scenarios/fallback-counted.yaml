about: One node is stopped for 8 s, and later one is killed. The usage of 200 keys then equals the requests that were allowed.
nodes: 3
needs: 3
patience: 30s
counters:
  - {name: local, algorithm: sliding_window_log, limit: 99, window: 30m, keys: 100, on_failure: local}
  - {name: allow, algorithm: fixed_window, limit: 200, window: 7200h, keys: 100, on_failure: allow, durability: sync}
steps:
  - load: {steady: 400}
  - wait: 2s
  - pause: {node: any, for: 8s}
  - wait: 2s
  - settle: 20s
  - wait: 3s # until every counter has a replica again
  - kill: any
  - wait: 2s
  - load: {}
  - settle: 20s
  - wait: 3s # for the last reports
  - fill: 60s
bounds: {extra: 0, unanswered: 10%, counted: true, never_twice: true}
