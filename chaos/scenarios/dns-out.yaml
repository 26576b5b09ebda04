about: >-
  The name by which nodes find each other cannot be resolved while two are restarted. One
  remembers the others, one has lost its data directory, and the others look for it. A new node
  gives shares until the name is back.
serve: [--deadline=500ms]
nodes: 3
needs: 3
start: together
data: true
join_by: name
counters:
  - {name: log, algorithm: sliding_window_log, limit: 100, window: 30m, keys: 100}
  - {name: day, algorithm: fixed_window, limit: 500, window: 24h, keys: 40}
steps:
  - fill: 60s
  - load: {steady: 300, bursty: 100}
  - wait: 2s
  - names: silent
  - restart: {nodes: 1, settle: 20s}
  - names: nobody
  - setup: {nodes: 0, data: new}
  - restart: {nodes: 0, settle: 20s}
  - join: {count: 1, ready: false}
  - await: {nodes: 3, in: readyz, text: "sharing: 1/2", within: 30s}
  - wait: 5s
  - names: running
  - settle: 40s
  - load: {}
  - fill: 60s
# A node that waits for its cluster has no owners and no copies, only its share.
bounds: {extra: 0, unanswered: any, exit: 20s, ownerless: any, wrong_denials: any, local: only_shares}
