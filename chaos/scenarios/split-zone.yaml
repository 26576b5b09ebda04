about: >-
  One of three zones is cut off for 30 s, and the other zones take over at once. Rules that fail closed allow nothing
  extra, and the usage of both sides adds up.
serve: [--deadline=500ms]
nodes: 6
needs: 6
network: namespaces
zones: [a, a, b, b, c, c]
counters:
  - {name: deny, algorithm: sliding_window_log, limit: 20, window: 30m, keys: 40, on_failure: deny}
  - {name: local, algorithm: sliding_window_log, limit: 200, window: 30m, keys: 40, durability: sync}
  - {name: allow, algorithm: fixed_window, limit: 200, window: 7200h, keys: 40, durability: sync, on_failure: allow}
steps:
  - load: {steady: 150}
  - wait: 3s
  - cut: {from: [0, 1], to: [2, 3, 4, 5]}
  - expect: {for: 30s, owned_within: 8s, ring_changes: 2}
  - heal: true
  - settle: 30s
  - load: {}
  - wait: 3s # for the last reports
  - fill: 30s
bounds: {extra: 0, keeps_usage: true, miscounted: 1%, unanswered: any}
