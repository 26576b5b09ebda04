about: >-
  The link between two of three nodes fails, and the third node stalls once. A majority has an owner for every key
  within 15 s.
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
  - cut: {from: [0], to: [1]}
  - wait: 1s
  - pause: {node: 2, for: 1500ms}
  - expect: {for: 16s, owned_within: 12s, ring_changes: 2} # the stalled node may have left the ring briefly
  - heal: true
  - settle: 40s
  - load: {}
  - fill: 30s
bounds: {extra: 0, keeps_usage: true, unanswered: any}
