about: >-
  Each node starts only when the one before is ready, and the name that they join by lists only
  those that are ready. They find each other all the same, and none begins alone.
serve: [--deadline=500ms, --expect=3]
nodes: 3
needs: 3
start: by_steps
data: true
join_by: name
counters:
  - {name: log, algorithm: sliding_window_log, limit: 100, window: 30m, keys: 100}
  - {name: day, algorithm: fixed_window, limit: 500, window: 24h, keys: 40}
steps:
  - names: ready
  - load: {steady: 400, bursty: 100}
  - start: 0
  - await: {nodes: 0, in: readyz, text: 200 OK, within: 30s}
  - start: 1
  - await: {nodes: 1, in: readyz, text: 200 OK, within: 30s}
  - start: 2
  - await: {nodes: 2, in: readyz, text: 200 OK, within: 30s}
  - settle: 40s
  - wait: 2s
  - load: {}
  - fill: 60s
# A node that waits for its cluster has no owners and no copies, only its share.
bounds: {extra: 0, unanswered: any, homeless: any, ownerless: any, wrong_denials: any, local: only_shares}
