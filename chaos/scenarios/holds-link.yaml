about: >-
  The link between two of three nodes fails under long requests, and later works again. A majority has an owner for
  every key within 15 s.
serve: [--deadline=500ms]
nodes: 3
needs: 3
network: namespaces
holds: {shortest: 20ms, longest: 10s}
counters:
  - {name: parallel, algorithm: concurrency, limit: 4, on_failure: deny, keys: 8}
steps:
  - load: {steady: 150}
  - wait: 3s
  - cut: {from: [0], to: [1]}
  - expect: {for: 20s, owned_within: 15s, ring_changes: 1}
  - heal: true
  - settle: 40s
  - wait: 3s
# A counter may move to an owner that a node with running requests cannot reach. That owner frees their slots.
# Slots can be vacant twice in a row: for 5 s until the counter moves, and for 7 s at its new owner.
bounds: {extra: 100%, free: 12s, unanswered: any}
