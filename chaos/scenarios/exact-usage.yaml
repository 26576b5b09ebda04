about: >-
  Requests and answers are late, nodes stall too briefly for a takeover, and every node restarts gracefully. The usage
  of every key then equals the cost of its allowed requests exactly, no first request is over its limit, and no key with
  room waits long.
nodes: 4
needs: 4
network: switch
patience: 30s
# A bucket records at most twice its size, so no bucket here can be allowed that much.
counters:
  - {name: local_1, algorithm: sliding_window_log, limit: 1, window: 24h, keys: 10}
  - {name: local_5, algorithm: fixed_window, limit: 5, window: 7200h, keys: 6, costs: [1, 1, 1, 2, 3]}
  - {name: local_1000, algorithm: sliding_window_counter, limit: 1000, window: 7200h, keys: 6, costs: [1, 7, 100, 150, 200, 600]}
  - {name: local_bucket, algorithm: token_bucket, limit: 1000, window: 7200h, keys: 3, costs: [1, 7, 100]}
  - {name: allow_1, algorithm: fixed_window, limit: 1, window: 7200h, keys: 3, on_failure: allow}
  - {name: allow_5, algorithm: sliding_window_log, limit: 5, window: 24h, keys: 3, on_failure: allow, costs: [1, 1, 2, 3]}
  - {name: allow_1000, algorithm: fixed_window, limit: 1000, window: 7200h, keys: 3, on_failure: allow, costs: [1, 7, 200, 600]}
  - {name: deny_1, algorithm: fixed_window, limit: 1, window: 7200h, keys: 3, on_failure: deny}
  - {name: deny_5, algorithm: token_bucket, limit: 5, window: 7200h, keys: 3, on_failure: deny, costs: [1, 1, 2, 3]}
  - {name: deny_1000, algorithm: sliding_window_log, limit: 1000, window: 24h, keys: 3, on_failure: deny, costs: [1, 7, 200, 600]}
  # A user's request also counts toward random organizations, which usually have other owners.
  - {name: user_local, algorithm: sliding_window_log, limit: 5, window: 24h, keys: 4, costs: [1, 1, 2], with: [org_local, org_deny]}
  - {name: user_allow, algorithm: token_bucket, limit: 1000, window: 7200h, keys: 3, on_failure: allow, costs: [1, 1, 3], with: [org_local, org_allow]}
  - {name: user_deny, algorithm: sliding_window_log, limit: 1, window: 24h, keys: 3, on_failure: deny, with: [org_allow]}
  - {name: org_local, algorithm: fixed_window, limit: 5, window: 7200h, keys: 5}
  - {name: org_allow, algorithm: sliding_window_log, limit: 5, window: 24h, keys: 4, on_failure: allow}
  - {name: org_deny, algorithm: fixed_window, limit: 1000, window: 7200h, keys: 2, on_failure: deny, costs: [1, 600]}
# Each node is a gateway, an owner and a replica at once. Each fault gets fresh keys, so that it meets first requests.
steps:
  - await: {nodes: all, in: metrics, text: "\nringlimit_partitions_unguarded 0\n", within: 30s}
  - load: {steady: 150}
  - wait: 500ms
  # The owner counts at once, but its answers are late.
  - cut: {from: [0], to: [1, 2, 3], one_way: true, delay: 150ms, jitter: 50ms}
  - fresh_keys: true
  - wait: 1500ms
  - heal: true
  # Each node gets late answers from one owner, whose replica already has the charge when the node asks it.
  - cut: {from: [0], to: [1], one_way: true, delay: 100ms}
  - cut: {from: [1], to: [2], one_way: true, delay: 100ms}
  - cut: {from: [2], to: [3], one_way: true, delay: 100ms}
  - cut: {from: [3], to: [0], one_way: true, delay: 100ms}
  - repeat: {times: 12, steps: [{fresh_keys: true}, {wait: 200ms}]}
  - heal: true
  # One link is a whole second late.
  - cut: {from: [1], to: [2], one_way: true, delay: 1s}
  - fresh_keys: true
  - wait: 1500ms
  - heal: true
  # Requests reach the owner after on_failure has decided them.
  - cut: {from: [0, 1, 2], to: [3], one_way: true, delay: 150ms, jitter: 50ms}
  - fresh_keys: true
  - wait: 1500ms
  - heal: true
  # Two nodes reach no copy of some counters in time, so shares decide.
  - cut: {from: [0, 1], to: [2, 3], delay: 100ms, jitter: 30ms}
  - fresh_keys: true
  - wait: 2s
  - heal: true
  # Answers arrive just before or just after the deadline.
  - cut: {from: [0, 1, 2, 3], to: [0, 1, 2, 3], delay: 20ms, jitter: 15ms}
  - fresh_keys: true
  - wait: 1500ms
  - heal: true
  - repeat:
      times: 3
      steps:
        - fresh_keys: true
        - pause: {node: any, for: 200ms}
        - wait: 400ms
        - pause: {node: any, for: 700ms}
        - wait: 700ms
  # Some counters lose their owner and their replica at once.
  - fresh_keys: true
  - pause: {node: 0 2, for: 500ms}
  - wait: 1s
  # After a second, a node checks with the others before it decides again.
  - fresh_keys: true
  - pause: {node: any, for: 1200ms}
  - wait: 1s
  # A node stalls while it waits for late answers.
  - cut: {from: [0, 2], to: [1], one_way: true, delay: 200ms}
  - fresh_keys: true
  - wait: 500ms
  - pause: {node: 1, for: 400ms}
  - heal: true
  - wait: 1s
  # A rolling restart moves counters while answers are late, and while their refunds are on their way.
  - cut: {from: [0], to: [1], one_way: true, delay: 100ms}
  - cut: {from: [1], to: [2], one_way: true, delay: 100ms}
  - cut: {from: [2], to: [3], one_way: true, delay: 100ms}
  - cut: {from: [3], to: [0], one_way: true, delay: 100ms}
  - fresh_keys: true
  - restart: {nodes: 0, settle: 30s}
  - fresh_keys: true
  - restart: {nodes: 1, settle: 30s}
  - fresh_keys: true
  - restart: {nodes: 2, settle: 30s}
  - fresh_keys: true
  - restart: {nodes: 3, settle: 30s}
  - heal: true
  - audit: 40s # a node waits up to 30 s for the outcome of a late check
# The audit takes the place of missing and wrong_denials, which assume that a request has one rule and costs 1.
bounds: {extra: 0, local: several_faults, unanswered: any, homeless: any, missing: any, wrong_denials: any}
