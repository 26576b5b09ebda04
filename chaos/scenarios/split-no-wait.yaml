about: >-
  With a split wait of zero, both halves of a split take over at once, and each may allow the limit.
serve: [--deadline=500ms, --split-wait=0s]
nodes: 4
needs: 4
network: namespaces
counters:
  - {name: deny, algorithm: sliding_window_log, limit: 20, window: 30m, keys: 40, on_failure: deny}
steps:
  - load: {steady: 100}
  - wait: 2s
  - cut: {from: [0, 1], to: [2, 3]}
  - expect: {for: 14s, owned_within: 10s}
  - heal: true
  - settle: 30s
  - load: {}
  - fill: 30s
bounds: {extra: 100%, unanswered: any}
