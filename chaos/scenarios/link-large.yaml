about: >-
  Only large packets are dropped, first on one link and then on all links of one node. A majority has an owner for every
  key within 15 s.
serve: [--deadline=500ms]
nodes: 3
needs: 3
network: namespaces
counters:
  - {name: deny, algorithm: sliding_window_log, limit: 50, window: 30m, keys: 20, on_failure: deny}
  - {name: local, algorithm: sliding_window_log, limit: 300, window: 30m, keys: 20, durability: sync}
  - {name: many, algorithm: fixed_window, limit: 10, window: 7200h, keys: 500, once: true, on_failure: deny}
steps:
  - load: {steady: 100}
  - wait: 2s
  - cut: {from: [1], to: [2], only: large}
  - flood: 10s # single checks fit into small packets, but batches do not
  - expect: {for: 18s, owned_within: 14s, ring_changes: 1}
  - heal: true
  - settle: 40s
  - load: {}
  - fill: 30s
  - fresh_keys: true
  - load: {steady: 100}
  - wait: 2s
  - cut: {from: [0], to: [1, 2], only: large}
  - flood: 10s # single checks fit into small packets, but batches do not
  - expect: {for: 18s, owned_within: 14s, ring_changes: 1}
  - heal: true
  - settle: 40s
  - load: {}
  - fill: 30s
bounds: {extra: 0, keeps_usage: true, unanswered: any}
