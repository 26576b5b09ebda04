about: >-
  While the network is split in two, a limit is set to 80 on one side and to 100 on the
  other, at the same count. When it has healed, every node has the one of the greater
  name, 100, and what was used stays used.
nodes: 4
needs: 4
network: namespaces
counters:
  - {name: log, algorithm: sliding_window_log, limit: 100, window: 30m, keys: 200}
  - {name: fixed, algorithm: fixed_window, limit: 100, window: 7200h, keys: 100}
steps:
  - limit: {node: 0, counter: log, to: 60}
  - limit: {node: 0, counter: fixed, to: 60}
  - load: {steady: 1000, bursty: 200}
  - wait: 3s
  - cut: {from: [0, 1], to: [2, 3]}
  - wait: 4s
  - limit: {node: 1, counter: log, to: 80}
  - limit: {node: 1, counter: fixed, to: 80}
  - limit: {node: 3, counter: log, to: 100}
  - limit: {node: 3, counter: fixed, to: 100}
  - wait: 4s
  - heal: true
  - settle: 60s
  - wait: 2s
  - load: {}
  - fill: 60s
# The judge does not know of the lower limits, so it cannot tell which denials are wrong.
bounds: {extra: 0, unanswered: any, wrong_denials: any}
