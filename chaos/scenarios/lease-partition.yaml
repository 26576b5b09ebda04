about: >-
  The network splits in two while units of a busy key are lent. Only the owner's half keeps lending, and nothing extra
  is lent.
serve: [--leases=true, --deadline=500ms] # on a busy machine a node may wait longer for the processor than the usual 50 ms
nodes: 4
needs: 4
network: namespaces
counters:
  - {name: log, algorithm: sliding_window_log, limit: 8000, window: 30m, keys: 1}
steps:
  - load: {steady: 1600}
  - wait: 1s
  - await: {nodes: standby, in: metrics, text: "\nringlimit_leases 1", within: 5s}
  - cut: {from: [0, 1], to: [2, 3]}
  - wait: 15s # until the limit is used up
  - heal: true
  - settle: 60s
  - wait: 2s
  - load: {}
  - wait: 1s
  - fill: 60s
# A half that has no copy of a counter denies once its shares are used up.
bounds: {extra: 0, unanswered: any, wrong_denials: any}
