about: >-
  What two of four nodes send to the others is lost for 30 s, so they count checks that they cannot answer. Both halves take over.
  Their usage then adds up, and no request counts twice.
serve: [--deadline=500ms, --split-wait=0s]
nodes: 4
needs: 4
network: namespaces
patience: 30s # a request without an answer may or may not count
counters:
  - {name: local, algorithm: sliding_window_log, limit: 400, window: 30m, keys: 30, durability: sync}
  - {name: allow, algorithm: fixed_window, limit: 400, window: 7200h, keys: 30, durability: sync, on_failure: allow}
steps:
  - load: {steady: 150}
  - wait: 1s
  - cut: {from: [0, 1], to: [2, 3], one_way: true}
  - wait: 30s
  - load: {}
  - heal: true
  - settle: 60s
  - wait: 5s # for the last reports
  - fill: 60s
bounds: {extra: 100%, miscounted: 5%, never_twice: true, unanswered: any, ownerless: any}
