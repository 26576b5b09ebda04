about: >-
  One of three owners is cut off for 30 s, and each side has a node that only forwards. The majority takes over at once.
  Rules that fail closed allow nothing extra, and the usage of both sides adds up.
serve: [--deadline=500ms]
nodes: 5
needs: 5
network: namespaces
start: by_steps
counters:
  - {name: deny, algorithm: sliding_window_log, limit: 20, window: 30m, keys: 40, on_failure: deny}
  - {name: local, algorithm: sliding_window_log, limit: 200, window: 30m, keys: 40, durability: sync}
  - {name: allow, algorithm: fixed_window, limit: 200, window: 7200h, keys: 40, durability: sync, on_failure: allow}
steps:
  - setup: {nodes: 3 4, serve: [--owner=false]}
  - start: down
  - settle: 30s
  - load: {steady: 150}
  - wait: 3s
  - cut: {from: [0, 3], to: [1, 2, 4]}
  - expect: {for: 30s, owned_within: 8s, ring_changes: 1}
  - heal: true
  - settle: 30s
  - load: {}
  - wait: 3s # for the last reports
  - fill: 30s
bounds: {extra: 0, keeps_usage: true, miscounted: 1%, unanswered: any}
