about: >-
  The network splits, and one half goes over to a new secret that the other does not know yet. They find each
  other again, at no more cost than that of the partition.
nodes: 4
needs: 4
start: by_steps
network: namespaces
counters:
  - {name: log, algorithm: sliding_window_log, limit: 100, window: 30m, keys: 100}
  - {name: fixed, algorithm: fixed_window, limit: 100, window: 7200h, keys: 100}
steps:
  - setup: {nodes: down, secrets: old}
  - start: down
  - settle: 30s
  - load: {steady: 600, bursty: 100}
  - cut: {from: [0, 1], to: [2, 3]}
  - setup: {nodes: 0 1, secrets: new old}
  - await: {nodes: 0 1, in: log, text: uses another secret, within: 60s}
  - heal: true
  - settle: 60s
  - setup: {nodes: all, secrets: new old}
  - await: {nodes: all, in: log, text: uses another secret, within: 20s}
  - setup: {nodes: all, secrets: new}
  - wait: 5s
  - settle: 20s
  - load: {}
  - fill: 60s
bounds: {extra: 0, unanswered: any}
