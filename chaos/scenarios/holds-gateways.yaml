about: Of two gateways that own nothing one is killed with its requests, and the other stands still for 6 s while they run on.
serve: [--deadline=500ms] # on a busy machine a node may wait longer for the processor than the usual 50 ms
nodes: 4
needs: 4
start: by_steps
patience: 10s # longer than the pause: a gateway does not hang up on itself
holds: {shortest: 20ms, longest: 20s}
counters:
  - {name: parallel, algorithm: concurrency, limit: 4, on_failure: deny, keys: 12}
steps:
  - setup: {nodes: 2 3, serve: [--owner=false]}
  - start: down
  - settle: 20s
  - load: {steady: 300}
  - wait: 3s
  - kill: 2
  - expect: {for: 4s, free: 500ms}
  - pause: {node: 3, for: 6s}
  - wait: 7s
bounds: {free: 4s, unanswered: 1%}
