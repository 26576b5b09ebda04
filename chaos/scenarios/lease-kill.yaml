about: Twenty times a node that has borrowed is killed, and twenty times one that has lent.
serve: [--leases=true, --deadline=500ms] # on a busy machine a node may wait longer for the processor than the usual 50 ms
nodes: 3
needs: 3
counters:
  - {name: log, algorithm: sliding_window_log, limit: 3000, window: 30m, keys: 1}
steps:
  - repeat:
      times: 20
      steps:
        - fresh_keys: true
        - load: {steady: 900}
        - wait: 700ms
        - await: {nodes: standby, in: metrics, text: "\nringlimit_leases 1", within: 5s}
        - kill: standby
        - load: {}
        - settle: 20s
        - wait: 1s # until all leases have ended
        - fill: 60s
        - wait: 500ms # filling takes leases too: what they have not spent comes back
        - fill: 60s
        - start: down # only now: a key that moved would miss another 2 %
        - settle: 20s
  - expect: {exact: true} # the slack is for the owner's harm alone
  - repeat:
      times: 20
      steps:
        - fresh_keys: true
        - load: {steady: 900}
        - wait: 700ms
        - await: {nodes: standby, in: metrics, text: "\nringlimit_leases 1", within: 5s}
        - kill: owner
        - load: {}
        - settle: 20s
        - wait: 1s # until all leases have ended
        - fill: 60s
        - wait: 500ms # filling takes leases too: what they have not spent comes back
        - fill: 60s
        - start: down # only now: a key that moved would miss another 2 %
        - settle: 20s
bounds: {extra: 0, slack: 1, missing: 2%, unanswered: 5%}
