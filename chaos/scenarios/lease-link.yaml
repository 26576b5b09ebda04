about: >-
  The link between two of three nodes fails while busy keys are leased. A majority has an owner for every key within 15
  s.
serve: [--leases=true, --deadline=500ms]
nodes: 3
needs: 3
network: namespaces
counters:
  - {name: log, algorithm: sliding_window_log, limit: 15000, window: 30m, keys: 2, on_failure: deny}
steps:
  - load: {steady: 1100}
  - wait: 1s
  - expect: {for: 2s, leased: 50%}
  - cut: {from: [0], to: [1]}
  - expect: {for: 20s, owned_within: 15s, ring_changes: 1}
  - heal: true
  - settle: 40s
  - load: {}
  - wait: 1s # until all leases have ended
  - fill: 60s
bounds: {extra: 0, missing: 4%, unanswered: any}
