about: >-
  The network splits in two for 8 s under long requests. Only requests that began before the split can exceed the limit.
nodes: 4
needs: 4
network: namespaces
holds: {shortest: 20ms, longest: 20s}
counters:
  - {name: parallel, algorithm: concurrency, limit: 4, on_failure: deny, keys: 12}
steps:
  - load: {steady: 300}
  - wait: 3s
  - cut: {from: [0, 1], to: [2, 3]}
  - wait: 8s
  - heal: true
  - wait: 12s
  - settle: 20s
bounds: {free: 7s, unanswered: any}
