about: >-
  Two links among five owners fail in one direction. Later, a node that only forwards loses its link to one owner, which
  must not change the ring. A majority has an owner for every key within 15 s.
serve: [--deadline=500ms]
nodes: 6
needs: 6
network: namespaces
start: by_steps
counters:
  - {name: deny, algorithm: sliding_window_log, limit: 50, window: 30m, keys: 20, on_failure: deny}
  - {name: local, algorithm: sliding_window_log, limit: 300, window: 30m, keys: 20, durability: sync}
steps:
  - setup: {nodes: 5, serve: [--owner=false]}
  - start: down
  - settle: 30s
  - load: {steady: 100}
  - wait: 2s
  - cut: {from: [0], to: [1], one_way: true}
  - cut: {from: [3], to: [2], one_way: true}
  - expect: {for: 20s, owned_within: 15s, ring_changes: 2}
  - heal: true
  - settle: 40s
  - load: {}
  - fill: 30s
  - fresh_keys: true
  - load: {steady: 100}
  - wait: 2s
  - cut: {from: [5], to: [4], one_way: true}
  - expect: {for: 10s, owned_within: 1s, ring_changes: 0}
  - heal: true
  - settle: 40s
  - load: {}
  - fill: 30s
bounds: {extra: 0, keeps_usage: true, unanswered: any}
