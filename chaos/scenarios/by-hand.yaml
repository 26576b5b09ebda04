about: >-
  Three hosts, each told of all three, are started by hand, one long after the other. The first
  gives shares until the second is there; then they are one cluster.
serve: [--deadline=500ms]
nodes: 3
needs: 3
start: by_steps
data: true
join_by: addresses
counters:
  - {name: log, algorithm: sliding_window_log, limit: 100, window: 30m, keys: 100}
  - {name: day, algorithm: fixed_window, limit: 500, window: 24h, keys: 40}
steps:
  - load: {steady: 400, bursty: 100}
  - start: 0
  - await: {nodes: 0, in: readyz, text: "sharing: 1/3", within: 15s}
  - wait: 15s
  - start: 1
  - wait: 10s # two of three wait this long for the third
  - settle: 15s
  - wait: 15s
  - start: 2
  - settle: 15s
  - load: {}
  - fill: 60s
# A node that waits for its cluster has no owners and no copies, only its share.
bounds: {extra: 0, unanswered: any, homeless: any, ownerless: any, wrong_denials: any, local: only_shares}
