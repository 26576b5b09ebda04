about: >-
  The network splits in two for 45 s, longer than the split wait of 20 s and than gossip remembers the dead. After the
  wait, each half takes over and may allow the limit once.
serve: [--split-wait=20s]
nodes: 4
needs: 4
network: namespaces
counters:
  - {name: log, algorithm: sliding_window_log, limit: 100, window: 30m, keys: 200}
  - {name: fixed, algorithm: fixed_window, limit: 100, window: 7200h, keys: 100}
steps:
  - load: {steady: 1000, bursty: 200}
  - wait: 3s
  - cut: {from: [0, 1], to: [2, 3]}
  - expect: {for: 45s, owned_within: 35s}
  - heal: true
  - settle: 60s
  - wait: 2s
  - load: {}
  - fill: 60s
# A half that has no copy of a counter denies once its shares are used up.
bounds: {extra: 100%, unanswered: any, wrong_denials: any}
