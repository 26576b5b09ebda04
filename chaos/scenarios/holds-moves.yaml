about: Nodes join, leave and are restarted in turn while clients run requests of up to a minute; no slot is given twice.
serve: [--deadline=500ms] # on a busy machine a node may wait longer for the processor than the usual 50 ms
nodes: 3
needs: 3
holds: {shortest: 20ms, longest: 60s, clients: 3}
counters:
  - {name: parallel, algorithm: concurrency, limit: 4, on_failure: deny, keys: 12}
steps:
  - load: {steady: 300}
  - wait: 3s
  - join: {count: 2}
  - settle: 20s
  - wait: 2s
  - terminate: {nodes: newest, wait: 20s}
  - settle: 20s
  - restart: {nodes: all, settle: 20s}
  - wait: 4s
bounds: {free: 3s, unanswered: 0, exit: 20s}
