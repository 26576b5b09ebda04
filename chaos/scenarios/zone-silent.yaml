about: Both nodes of one of three zones go silent under load, as in a power failure; no counter is lost.
nodes: 6
needs: 6
network: namespaces
zones: [a, a, b, b, c, c]
serve: [--deadline=2s]
patience: 5s
counters:
  - {name: used_up, algorithm: sliding_window_log, limit: 1, window: 30m, keys: 600, once: true, on_failure: deny}
  - {name: in_use, algorithm: fixed_window, limit: 50, window: 7200h, keys: 100, on_failure: deny}
steps:
  - flood: 20s
  - load: {steady: 400}
  - wait: 2s
  - freeze: 0 1 # so that neither node outlives the other
  - load: {}
  - cut: {from: [0, 1], to: [2, 3, 4, 5]} # so that no refused connection reveals the failure
  - kill: 0 1
  - settle: 30s
  - flood: 20s
  - fill: 20s
# The checks in flight at the failure get no decision. 5% is too little to hide an unanswered flood.
bounds: {extra: 0, keeps_usage: true, unanswered: 5%}
