about: Parallel calls hold 20 tokens each and cost 0 to 20, and an owner is killed; their costs stay within the limit and its slack.
serve: [--deadline=500ms] # on a busy machine a node may wait longer for the processor than the usual 50 ms
nodes: 3
needs: 3
holds: {shortest: 20ms, longest: 4s}
counters:
  - {name: log, algorithm: sliding_window_log, limit: 3000, window: 30m, reserve: 20, on_failure: deny, keys: 2}
  - {name: fixed, algorithm: fixed_window, limit: 3000, window: 7200h, reserve: 20, on_failure: deny, keys: 2}
  - {name: bucket, algorithm: token_bucket, limit: 3000, window: 7200h, reserve: 20, on_failure: deny, keys: 2}
steps:
  - load: {steady: 300}
  - wait: 4s
  - kill: owner
  - wait: 7s
  - load: {}
  - wait: 2s # until all is settled
  - fill: 60s
bounds: {extra: 0, slack: 1, missing: 40, unanswered: 5%} # two calls may be charged twice
