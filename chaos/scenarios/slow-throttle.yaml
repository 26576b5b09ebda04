about: >-
  Each of five nodes is limited to a tenth of a core for 20 s. With default settings, keys that have used up
  their 5 a day get nothing from any source, and keys with room are never denied.
nodes: 5
needs: 3
patience: 10s
counters:
  - {name: day, algorithm: sliding_window_log, limit: 5, window: 24h, keys: 200}
  - {name: busy, algorithm: token_bucket, limit: 100000, window: 1s, keys: 200, never_full: true}
steps:
  - fill_at_each_node: 60s
  - wait: 6s # the deny cache has expired
  - load: {steady: 600}
  - throttle: {nodes: all, percent: 10, for: 20s}
  - wait: 2s
  - load: {}
  - settle: 20s
  - fill: 60s
bounds: {extra: 0, stays_used_up: true, unanswered: any, homeless: any, ownerless: any}
