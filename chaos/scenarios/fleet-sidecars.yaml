about: >-
  The scenario fleet behind the sidecars of a service mesh, which accept every connection and deliver it from 127.0.0.6.
  DNS also lists pods that are starting, stopping or crashing.
platform: {sidecars: true, dns: all, dns_ttl: 5s}
nodes: 1
counters:
  - {name: api, algorithm: sliding_window_counter, limit: 10, window: 24h, keys: 40}
  - {name: login, algorithm: sliding_window_log, limit: 5, window: 24h, on_failure: deny, keys: 40}
  # The deny cache answers for used-up keys, so only these keys show every moment without an owner.
  - {name: busy, algorithm: token_bucket, limit: 100000, window: 24h, keys: 20, never_full: true}
steps:
  - fill: 20s
  - load: {steady: 200}
  - wait: 6s # until DNS lists the first pod; otherwise the second pod would start a cluster of its own
  - scale: 2
  - settle: 20s
  - wait: 3s
  - scale: 10
  - settle: 30s
  - wait: 3s
  - rollout: 25%
  - settle: 30s
  - wait: 3s
  - scale: 2
  - settle: 20s
  - wait: 3s
  - rollout: 100%
  - settle: 20s
  - wait: 3s
  - crashing_release: {pods: 2, crashes: 3}
  - settle: 20s
  - wait: 3s
  - vanish: 1
  - wait: 15s
  - scale: 2
  - settle: 20s
  - wait: 3s
  - load: {}
  - fill: 20s
bounds: {no_new_limit: true, ownerless: 10s, unowned: 10s, unanswered: any, exit: 20s}
