about: >-
  Two of five machines lose power. The others wait, even after a restart, until ringlimit begin ends the wait on all of
  them.
serve: [--deadline=500ms]
nodes: 5
needs: 5
network: namespaces
counters:
  - {name: deny, algorithm: sliding_window_log, limit: 20, window: 30m, keys: 100, on_failure: deny}
steps:
  - fill: 30s
  - freeze: 3 4 # so that neither node outlives the other
  - cut: {from: [3, 4], to: [0, 1, 2]} # so that no refused connection reveals the failure
  - kill: 3 4
  - load: {steady: 150}
  - wait: 8s
  - restart: {nodes: 0}
  - wait: 8s
  - fresh_keys: true
  - expect: {for: 2s, exact: true} # some of the used-up keys had both copies on the lost machines
  - begin: 1
  - expect: {for: 6s, owned_within: 2s}
  - load: {}
  - settle: 10s
  - fill: 30s
bounds: {extra: 0, unanswered: any, exit: 20s}
