about: A node runs out of file descriptors, and has them again; nothing is counted twice.
nodes: 3
files: 200
counters:
  - {name: log, algorithm: sliding_window_log, limit: 100, window: 30m, keys: 200}
  - {name: fixed, algorithm: fixed_window, limit: 100, window: 7200h, keys: 100}
steps:
  - fill: 60s
  - load: {steady: 200}
  - attack: {kind: slow_headers, nodes: 0, connections: 400, for: 15s}
  - settle: 60s
  - wait: 2s
  - load: {}
  - fill: 60s
bounds: {extra: 0, unanswered: 20%, ownerless: any}
