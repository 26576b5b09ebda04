about: A node is killed 50 ms after another got SIGTERM, and in a second round after 20 ms; none of 30,000 counters is lost.
nodes: 3
needs: 3
serve: [--deadline=2s, --shutdown-delay=0s] # the handoff starts with the signal
patience: 5s
counters:
  - {name: many, algorithm: fixed_window, limit: 1, window: 7200h, keys: 30000, once: true, durability: sync, on_failure: deny}
  - {name: log, algorithm: sliding_window_log, limit: 10, window: 30m, keys: 100, durability: sync, on_failure: deny}
steps:
  - flood: 30s
  - fill: 20s
  - terminate: {nodes: 2}
  - wait: 50ms
  - kill: 1
  - settle: 20s
  - join: {count: 2}
  - settle: 20s
  - terminate: {nodes: 0}
  - wait: 20ms
  - kill: 3
  - settle: 20s
  - flood: 30s
  - fill: 20s
bounds: {extra: 0, unanswered: 0}
