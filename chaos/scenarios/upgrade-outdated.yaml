about: >-
  A node of this version tries to join a cluster of version 0.8.0. It waits and says what to do, and no client notices.
  Then all nodes are stopped, and this version starts from the counters that 0.8.0 has written.
from: d9c3094b
serve: [--deadline=500ms]
nodes: 3
needs: 2
data: true
counters:
  - {name: log, algorithm: sliding_window_log, limit: 100, window: 10m, keys: 300}
  - {name: counter, algorithm: sliding_window_counter, limit: 100, window: 720h, keys: 100}
  - {name: window, algorithm: sliding_window, limit: 100, window: 720h, keys: 100}
  - {name: fixed, algorithm: fixed_window, limit: 100, window: 720h, keys: 100}
  - {name: bucket, algorithm: token_bucket, limit: 100, window: 720h, keys: 100}
  - {name: queue, algorithm: leaky_bucket, limit: 100, burst: 99, window: 720h, keys: 100}
steps:
  - fill: 60s
  - load: {steady: 300, bursty: 100}
  - join: {count: 1, ready: false}
  - await: {nodes: 3, in: readyz, text: "upgrade through 0.9.0, or stop all nodes", within: 20s}
  - await: {nodes: 3, in: log, text: "upgrade through 0.9.0, or stop all nodes", within: 5s}
  - wait: 5s
  - await: {nodes: 3, in: readyz, text: "503 ", within: 1s}
  - load: {}
  - fill: 60s
  - kill: 3
  - terminate: {nodes: 0 1 2, wait: 30s}
  - setup: {nodes: 0 1 2, back: false}
  - start: 0 1 2
  - settle: 20s
  - fill: 60s
bounds: {extra: 0, unanswered: 0, exit: 30s, ready: 15s}
