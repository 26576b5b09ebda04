about: Clients are killed with their requests; then a node is killed whose clients live, and take their holds to another.
serve: [--deadline=500ms] # on a busy machine a node may wait longer for the processor than the usual 50 ms
nodes: 4
needs: 4
start: by_steps
holds: {shortest: 20ms, longest: 20s, clients: 4, at: [2, 3]}
counters:
  - {name: parallel, algorithm: concurrency, limit: 4, on_failure: deny, keys: 12}
steps:
  - setup: {nodes: 2 3, serve: [--owner=false]} # a hold at its counter's owner is known to one node only
  - start: down
  - settle: 20s
  - load: {steady: 300}
  - wait: 3s
  - kill_clients: 2
  - wait: 8s
  - kill: 2
  - expect: {for: 6s, free: 4s}
bounds: {free: 6s, unanswered: 1%}
