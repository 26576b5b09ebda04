about: >-
  Two of three nodes of version 0.9.0 are replaced by this version, one after the other, under load, and back.
  Then all are stopped, and each version starts from the counters that the other has written.
  At last all nodes are upgraded under load.
from: 4048125e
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
  - wait: 2s
  - restart: {nodes: 0, settle: 20s}
  - limit: {node: 0, counter: log, to: 90} # each version accepts the other's rule changes
  - limit: {node: 1, counter: log, to: 100}
  - wait: 2s
  - restart: {nodes: 0 1, settle: 20s}
  - wait: 2s
  - restart: {nodes: all, settle: 20s, back: true}
  - wait: 2s
  - load: {}
  - fill: 60s
  - terminate: {nodes: all, wait: 30s}
  - setup: {nodes: 0 1, back: false}
  - start: down
  - settle: 20s
  - fill: 60s
  - fresh_keys: true # this version writes most of their counters
  - fill: 60s
  - terminate: {nodes: all, wait: 30s}
  - setup: {nodes: down, back: true}
  - start: down
  - settle: 20s
  - fill: 60s
  - load: {steady: 300, bursty: 100}
  - restart: {nodes: all, settle: 20s, back: false}
  - wait: 2s
  - load: {}
  - fill: 60s
bounds: {extra: 0, unanswered: 0, exit: 30s, ready: 15s}
