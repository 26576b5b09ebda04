about: A busy key is decided by leases at 80 % of its limit, then asked for 120 %; nothing is admitted too much, and nothing is lost.
serve: [--leases=true, --deadline=500ms] # on a busy machine a node may wait longer for the processor than the usual 50 ms
nodes: 3
needs: 3
counters: # each gets half of the load
  - {name: log, algorithm: sliding_window_log, limit: 10000, window: 10s, keys: 1}
  - {name: bucket, algorithm: token_bucket, limit: 20000, window: 7200h, keys: 1} # never refills, so that a lost unit shows
steps:
  - load: {steady: 1600}
  - expect: {for: 10s, leased: 90%}
  - load: {steady: 2400}
  - wait: 6s # until the window is full
  - expect: {for: 10s, least: {all: 98%}}
  - load: {}
  - wait: 1s
  - fill: 60s
bounds: {extra: 0, every_window: true, unanswered: 0}
