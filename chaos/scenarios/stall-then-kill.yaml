about: An owner's peers stall for half a second, and then the owner is killed; with three nodes, and again with two.
nodes: 3
needs: 3
serve: [--deadline=2s] # longer than the stall, so that the owner may answer late
patience: 5s
counters:
  - {name: log, algorithm: sliding_window_log, limit: 100, window: 30m, keys: 20, durability: sync, on_failure: deny}
  - {name: fixed, algorithm: fixed_window, limit: 100, window: 7200h, keys: 20, on_failure: deny}
steps:
  - load: {steady: 800}
  - wait: 500ms
  - freeze: 1 2
  - wait: 500ms
  - load: {}
  - kill: 0
  - resume: 1 2
  - settle: 20s
  - fill: 20s
  - fresh_keys: true
  - load: {steady: 800}
  - wait: 500ms
  - freeze: 2
  - wait: 500ms
  - load: {}
  - kill: 1
  - resume: 2
  - settle: 20s
  - fill: 20s
bounds: {extra: 0, slack: 1, keeps_usage: true, unanswered: 1%}
