about: Each node lives in a cgroup with little memory, and keys come by once each and use it up; no node dies of it, and keys that were refused stay refused.
nodes: 3
serve: [--memory=16MiB]
cgroup_memory: 64MiB
counters:
  - {name: denied, algorithm: sliding_window_log, limit: 20, window: 30m, keys: 50}
  - {name: spray, algorithm: token_bucket, limit: 100, window: 720h, keys: 300000, once: true}
steps:
  - fill: 60s
  - load: {steady: 100}
  - flood: 100s
  - wait: 6s
  - load: {}
  - fill: 60s
# Once memory is full, the flood exceeds fallback_capacity.
bounds: {extra: 0, unanswered: any, wrong_denials: any}
