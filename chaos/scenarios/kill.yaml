about: Twenty times an owner is killed under load, with keys half used, and replaced by a new node.
nodes: 3
needs: 3
counters:
  - {name: fifty, algorithm: sliding_window_log, limit: 50, window: 30m, keys: 100}
  - {name: hundred, algorithm: token_bucket, limit: 100, window: 7200h, keys: 100}
  - {name: thousand, algorithm: fixed_window, limit: 1000, window: 7200h, keys: 20}
  - {name: thousand_log, algorithm: sliding_window_log, limit: 1000, window: 30m, keys: 20}
  - {name: async, algorithm: fixed_window, limit: 100, window: 7200h, keys: 20, durability: async}
steps:
  - repeat:
      times: 20
      steps:
        - fresh_keys: true
        - load: {steady: 1500, bursty: 500}
        - wait: 2s
        - kill: any
        - wait: 4s
        - load: {}
        - join: {count: 1}
        - settle: 20s
        - fill: 60s
bounds: {extra: 0, slack: 1, keeps_usage: true, unanswered: 1%}
