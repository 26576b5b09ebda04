about: A hundred thousand keys come by once each and use up a small memory; keys that were refused stay refused.
nodes: 3
serve: [--memory=3MiB, --deadline=500ms]
counters:
  - {name: denied, algorithm: sliding_window_log, limit: 20, window: 30m, keys: 50}
  - {name: spray, algorithm: token_bucket, limit: 100, window: 720h, keys: 100000, once: true}
steps:
  - fill: 60s
  - load: {steady: 100}
  - flood: 120s
  - wait: 2s
  - load: {}
  - fill: 60s
# Once memory is full, the flood exceeds fallback_capacity.
bounds: {extra: 0, unanswered: any, wrong_denials: any}
