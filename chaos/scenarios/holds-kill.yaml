about: Under long requests an owner is killed, later one together with its standby; no slot is given twice.
serve: [--deadline=500ms] # on a busy machine a node may wait longer for the processor than the usual 50 ms
nodes: 4
needs: 4
holds: {shortest: 20ms, longest: 20s}
counters:
  - {name: parallel, algorithm: concurrency, limit: 4, on_failure: deny, keys: 12}
steps:
  - load: {steady: 300}
  - wait: 3s
  - kill: owner
  - wait: 5s
  - start: down
  - settle: 20s
  - wait: 3s
  - kill: owner_and_standby
  - wait: 6s
bounds: {free: 3s, unanswered: 5%}
