about: >-
  One of three nodes is frozen while clients use up their limits. The fallback denies no client that has room.
serve: [--deadline=200ms]
nodes: 3
needs: 3
patience: 10s
counters:
  - {name: log, algorithm: sliding_window_log, limit: 18, window: 30m, keys: 24}
steps:
  - await: {nodes: all, in: metrics, text: "\nringlimit_partitions_unguarded 0", within: 10s}
  - freeze: 2
  - load: {steady: 300}
  - wait: 3s
  - load: {}
  - kill: 2 # on resuming, it would decide its waiting checks without any copy
  - settle: 20s
  - fill: 30s
bounds: {extra: 0, wrong_denials: 0, ownerless: 5s, unanswered: any}
