about: >-
  A firewall refuses all connections between two of three nodes, so each believes that the other has crashed. A majority
  has an owner for every key within 15 s.
serve: [--deadline=500ms]
nodes: 3
needs: 3
network: namespaces
counters:
  - {name: deny, algorithm: sliding_window_log, limit: 50, window: 30m, keys: 20, on_failure: deny}
  - {name: local, algorithm: sliding_window_log, limit: 300, window: 30m, keys: 20, durability: sync}
steps:
  - load: {steady: 100}
  - wait: 2s
  - cut: {from: [0], to: [1], reject: true}
  - expect: {for: 20s, owned_within: 15s, ring_changes: 1}
  - heal: true
  - settle: 40s
  - load: {}
  - fill: 30s
bounds: {extra: 0, keeps_usage: true, unanswered: any}
