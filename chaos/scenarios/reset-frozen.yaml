about: Used-up keys are reset while a node is frozen; its return undoes no reset, and erases no later usage.
nodes: 3
needs: 3
serve: [--deadline=2s]
patience: 5s
counters:
  - {name: fixed, algorithm: fixed_window, limit: 50, window: 7200h, keys: 45, on_failure: deny}
  - {name: log, algorithm: sliding_window_log, limit: 50, window: 30m, keys: 20, on_failure: deny}
  - {name: bucket, algorithm: token_bucket, limit: 50, window: 7200h, keys: 20, on_failure: deny}
steps:
  - fill: 20s
  - freeze: 2
  - settle: 30s
  - reset_keys: 20s
  - load: {steady: 200}
  - wait: 500ms
  - load: {}
  - resume: 2
  - settle: 30s
  - wait: 2s # for copies that are merged late
  - fill: 20s
bounds: {extra: 0, missing: 0, keeps_usage: true, unanswered: 0}
