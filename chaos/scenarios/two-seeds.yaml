about: >-
  Two clusters begin apart, each with a seed of its own for the place of counters, and meet. They become one, at
  no more cost than that of a partition.
nodes: 5
needs: 5
start: by_steps
network: namespaces
counters:
  - {name: log, algorithm: sliding_window_log, limit: 100, window: 30m, keys: 100}
  - {name: fixed, algorithm: fixed_window, limit: 100, window: 7200h, keys: 100}
steps:
  - setup: {nodes: 0 1 2, secrets: one two} # the seed comes from the last
  - setup: {nodes: 3 4, secrets: two one}
  - cut: {from: [0, 1, 2], to: [3, 4]}
  - start: down
  - await: {nodes: all, in: log, text: is ready, within: 90s}
  - load: {steady: 1000, bursty: 200}
  - wait: 8s
  - heal: true
  - settle: 90s
  - load: {}
  - fill: 60s
bounds: {extra: 100%, unanswered: any}
