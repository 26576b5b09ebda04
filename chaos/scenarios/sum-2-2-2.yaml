about: >-
  Six nodes split into three pairs for 30 s, and each pair takes over. Their usage then adds up, and no request counts twice.
serve: [--deadline=500ms, --split-wait=0s]
nodes: 6
needs: 6
network: namespaces
patience: 30s # a request without an answer may or may not count
counters:
  - {name: local, algorithm: sliding_window_log, limit: 400, window: 30m, keys: 30, durability: sync}
  - {name: allow, algorithm: fixed_window, limit: 400, window: 7200h, keys: 30, durability: sync, on_failure: allow}
steps:
  - load: {steady: 150}
  - wait: 1s
  - cut: {from: [0, 1], to: [2, 3, 4, 5]}
  - cut: {from: [2, 3], to: [4, 5]}
  - wait: 30s
  - load: {}
  - heal: true
  - settle: 60s
  - wait: 5s # for the last reports
  - fill: 60s
bounds: {extra: 100%, miscounted: 5%, never_twice: true, unanswered: any, ownerless: any}
