about: Half an hour of random harm with a million counters; memory, goroutines and files stay flat.
nodes: 5
needs: 4
network: namespaces
counters:
  - {name: log, algorithm: sliding_window_log, limit: 50, window: 2h, keys: 100}
  - {name: fixed, algorithm: fixed_window, limit: 200, window: 7200h, keys: 100}
  - {name: many, algorithm: token_bucket, limit: 100, window: 7200h, keys: 1000000, once: true}
steps:
  - flood: 600s
  - load: {steady: 400, bursty: 100}
  - random: {for: 30m, pause: 5s, kinds: [kill, terminate, pause, join, cut]}
  - load: {}
  - settle: 60s
  - fill: 120s
# A node that is cut off has only its share of most counters.
bounds: {extra: by_events, unanswered: 10%, growth: 25%, wrong_denials: 2%}
