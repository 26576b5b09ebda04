about: >-
  The network splits in two for 8 s under load and heals. Neither half takes over, so owners allow nothing extra.
nodes: 4
needs: 4
network: namespaces
counters:
  - {name: log, algorithm: sliding_window_log, limit: 100, window: 30m, keys: 200}
  - {name: fixed, algorithm: fixed_window, limit: 100, window: 7200h, keys: 100}
steps:
  - load: {steady: 1000, bursty: 200}
  - wait: 3s
  - cut: {from: [0, 1], to: [2, 3]}
  - wait: 8s
  - heal: true
  - settle: 60s
  - wait: 2s
  - load: {}
  - fill: 60s
bounds: {extra: 0, unanswered: any}
