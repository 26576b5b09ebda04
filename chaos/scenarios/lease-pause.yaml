about: Twenty times a node that has borrowed stands still for longer than its leases last, and twenty times one that has lent.
serve: [--leases=true, --deadline=500ms] # on a busy machine a node may wait longer for the processor than the usual 50 ms
nodes: 3
needs: 3
patience: 30s
counters:
  - {name: bucket, algorithm: token_bucket, limit: 3000, window: 7200h, keys: 1}
steps:
  - repeat:
      times: 20
      steps:
        - fresh_keys: true
        - load: {steady: 900}
        - wait: 700ms
        - await: {nodes: standby, in: metrics, text: "\nringlimit_leases 1", within: 5s}
        - pause: {node: standby, for: 2s}
        - load: {}
        - settle: 20s
        - wait: 1s # until all leases have ended
        - fill: 60s
        - wait: 500ms # filling takes leases too: what they have not spent comes back
        - fill: 60s
        - restart: {nodes: standby, signal: KILL, settle: 20s} # a process that is taken for dead again and again would be held back
  - expect: {exact: true} # the slack is for the owner's harm alone
  - repeat:
      times: 20
      steps:
        - fresh_keys: true
        - load: {steady: 900}
        - wait: 700ms
        - await: {nodes: standby, in: metrics, text: "\nringlimit_leases 1", within: 5s}
        - pause: {node: owner, for: 5s}
        - load: {}
        - settle: 20s
        - wait: 1s # until all leases have ended
        - fill: 60s
        - wait: 500ms # filling takes leases too: what they have not spent comes back
        - fill: 60s
        - restart: {nodes: owner, signal: KILL, settle: 20s}
bounds: {extra: 0, slack: 1, missing: 2%, unanswered: any}
