about: >-
  All nodes are stopped under load, and the one that would decide until the end has a full disk.
  It hands the counters to another node, so nothing is forgotten.
serve: [--deadline=500ms, --shutdown-delay=2s]
nodes: 3
needs: 2
start: together
data: true
disk: 8MiB
join_by: addresses
counters:
  - {name: log, algorithm: sliding_window_log, limit: 100, window: 30m, keys: 100}
  - {name: synced, algorithm: sliding_window_log, limit: 100, window: 30m, durability: disk, keys: 50}
steps:
  - load: {steady: 1000, bursty: 200}
  - wait: 2s
  - fill_disk: 0
  - terminate: {nodes: 1 2}
  - wait: 200ms
  - terminate: {nodes: 0, wait: 40s}
  - wait: 3s # the node that took over exits last
  - free_disk: 0
  - start: down
  - settle: 30s
  - load: {}
  - fill: 60s
bounds: {extra: 0, unanswered: 1%, homeless: any, exit: 20s}
