about: >-
  All nodes get SIGTERM at the same moment and are started again, three times. Keys that have used
  up their 5 a day get nothing from any source while the nodes stop, or after the restart.
serve: [--deadline=500ms]
nodes: 3
needs: 2
start: together
data: true
join_by: addresses
patience: 10s
counters:
  - {name: day, algorithm: sliding_window_log, limit: 5, window: 24h, keys: 200}
steps:
  - fill_at_each_node: 60s
  - repeat:
      times: 3
      steps:
        - load: {steady: 300}
        - wait: 1s
        - terminate: {nodes: all, wait: 40s}
        - load: {}
        - start: down
        - settle: 30s
  - fill: 60s
bounds: {extra: 0, stays_used_up: true, unanswered: any, homeless: any, exit: 20s}
