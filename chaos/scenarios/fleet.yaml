about: >-
  A service that embeds ringlimit has only RINGLIMIT_JOIN and RINGLIMIT_SECRET. Its platform scales it to 1, 2, 10 and 2
  replicas, rolls it out with 25% and 100% surge, tries a release that crashes, and loses a pod. DNS lists only ready pods.
platform: {dns: ready, dns_ttl: 5s}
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
