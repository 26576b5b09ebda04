about: A million keys come by once each and use up the memory; keys that were refused stay refused.
nodes: 3
serve: [--memory=32MiB]
counters:
  - {name: denied, algorithm: sliding_window_log, limit: 20, window: 30m, keys: 50}
  - {name: spray, algorithm: token_bucket, limit: 100, window: 720h, keys: 1000000, once: true}
steps:
  - fill: 60s
  - load: {steady: 100}
  - flood: 300s
  - wait: 6s
  - load: {}
  - fill: 60s
# Once memory is full, the flood exceeds fallback_capacity.
bounds: {extra: 0, unanswered: any, wrong_denials: any}
