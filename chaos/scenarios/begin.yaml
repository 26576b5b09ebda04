about: >-
  All nodes are killed at the same moment, and one of four comes back. It does not begin by
  itself, but by ringlimit begin. What it did not know is admitted again, once.
serve: [--deadline=500ms]
nodes: 4
needs: 4
start: together
data: true
join_by: addresses
counters:
  - {name: log, algorithm: sliding_window_log, limit: 200, window: 30m, keys: 100}
  - {name: day, algorithm: fixed_window, limit: 500, window: 24h, keys: 100}
steps:
  - fill: 60s
  - wait: 6s
  - kill: all
  - start: 2
  - load: {steady: 200}
  - await: {nodes: 2, in: readyz, text: "sharing: 1/4", within: 30s}
  - wait: 5s
  - begin: 2
  - settle: 30s
  - load: {}
  - fill: 60s
# A node that waits for its cluster has no owners and no copies, only its share.
bounds: {extra: 100%, unanswered: any, homeless: any, ownerless: any, wrong_denials: any, local: only_shares}
