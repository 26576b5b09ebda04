about: While a node joins and another leaves, connections between nodes are reset again and again, and messages lost with them.
nodes: 3
needs: 3
network: namespaces
serve: [--deadline=500ms]
counters:
  - {name: log, algorithm: sliding_window_log, limit: 100, window: 30m, keys: 200}
  - {name: fixed, algorithm: fixed_window, limit: 100, window: 7200h, keys: 100}
steps:
  - load: {steady: 400, bursty: 100}
  - wait: 2s
  - cut: {from: [0, 1, 2, 3], to: [0, 1, 2, 3], only: peer, percent: 1, reject: true}
  - join: {count: 1, ready: false}
  - wait: 5s
  - heal: true
  - settle: 30s
  - wait: 1s
  - load: {}
  - fill: 60s
bounds: {extra: 100%, unanswered: any, homeless: any}
