about: >-
  Five nodes start behind a name that resolves late. Until then they share one budget; then they
  are one cluster, and none has begun alone.
serve: [--deadline=500ms, --expect=5]
nodes: 5
needs: 5
start: by_steps
join_by: name
counters:
  - {name: log, algorithm: sliding_window_log, limit: 100, window: 30m, keys: 100}
  - {name: day, algorithm: fixed_window, limit: 500, window: 24h, keys: 40}
steps:
  - names: nobody
  - start: down
  - load: {steady: 1000, bursty: 200}
  - await: {nodes: all, in: readyz, text: "sharing: 1/5", within: 30s}
  - wait: 10s
  - names: running
  - settle: 60s
  - wait: 2s
  - load: {}
  - fill: 60s
# A node that waits for its cluster has no owners and no copies, only its share.
bounds: {extra: 0, unanswered: any, homeless: any, ownerless: any, wrong_denials: any, local: only_shares}
