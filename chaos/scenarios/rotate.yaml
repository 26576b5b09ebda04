about: >-
  The cluster gets another secret under load: first beside the old one, by files that change under the
  running nodes and by restarts, and then alone.
serve: [--deadline=500ms]
nodes: 7
needs: 2
start: by_steps
counters:
  - {name: log, algorithm: sliding_window_log, limit: 100, window: 30m, keys: 300}
  - {name: fixed, algorithm: fixed_window, limit: 100, window: 720h, keys: 200}
steps:
  - setup: {nodes: down, secrets: old}
  - start: down
  - settle: 30s
  - fill: 60s
  - load: {steady: 300, bursty: 100}
  - setup: {nodes: 0, secrets: new old}
  - wait: 5s
  - setup: {nodes: all, secrets: new old}
  - await: {nodes: all, in: log, text: uses another secret, within: 20s}
  - restart: {nodes: all, settle: 20s}
  - setup: {nodes: 0, secrets: new}
  - wait: 5s
  - setup: {nodes: all, secrets: new}
  - wait: 15s
  - restart: {nodes: all, settle: 20s} # nobody knows the old one any more
  - load: {}
  - fill: 60s
bounds: {extra: 0, unanswered: 0, exit: 20s, ready: 15s}
