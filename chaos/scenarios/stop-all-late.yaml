about: >-
  All nodes are stopped at the same moment, and one comes back late. Only what was charged while
  they stopped may be on its disk alone; and, of the counters that it took over at the last moment,
  what was charged since the others last wrote them.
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
  - load: {steady: 1000, bursty: 200}
  - wait: 15s
  - terminate: {nodes: all, wait: 40s}
  - start: 1 2 3
  - settle: 40s
  - wait: 2s
  - load: {}
  - fill: 60s
  - start: 0
  - settle: 30s
  - fill: 60s
bounds: {extra: 0, recent: 5s, stopping: true, unanswered: any, homeless: any, exit: 20s}
