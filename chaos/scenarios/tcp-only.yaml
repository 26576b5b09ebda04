about: TCP between all nodes is lost for 10 s, while gossip sees everybody alive.
nodes: 3
needs: 3
network: namespaces
counters:
  - {name: log, algorithm: sliding_window_log, limit: 100, window: 30m, keys: 200}
  - {name: fixed, algorithm: fixed_window, limit: 100, window: 7200h, keys: 100}
steps:
  - load: {steady: 1000, bursty: 200}
  - wait: 3s
  - cut: {from: [0, 1, 2], to: [0, 1, 2], only: tcp}
  - wait: 10s
  - heal: true
  - settle: 60s
  - wait: 2s
  - load: {}
  - fill: 60s
bounds: {extra: 0, slack: 1, unanswered: any, local: several_faults}
