about: A tenth of all packets is lost for 15 s.
nodes: 3
needs: 3
network: namespaces
counters:
  - {name: log, algorithm: sliding_window_log, limit: 100, window: 30m, keys: 200}
  - {name: fixed, algorithm: fixed_window, limit: 100, window: 7200h, keys: 100}
steps:
  - load: {steady: 1000, bursty: 200}
  - wait: 3s
  - cut: {from: [0, 1, 2], to: [0, 1, 2], percent: 10}
  - wait: 15s
  - heal: true
  - settle: 60s
  - wait: 2s
  - load: {}
  - fill: 60s
# If no copy answers in time, a node has only its share.
bounds: {extra: 100%, unanswered: any, wrong_denials: 1%, local: several_faults}
