about: >-
  Six instances have one DNS name for three servers in RINGLIMIT_SERVERS, and are frozen between
  requests for up to 10 seconds. Every server is restarted in turn. Limits stay exact.
serve: [--deadline=500ms] # on a busy machine a node may wait longer for the processor than the usual 50 ms
nodes: 3
needs: 2
start: together
join_by: name
instances: 6
patience: 10s # an instance makes the checks of a batch one after the other
counters:
  # The load uses these up, so a lost counter shows at once.
  - {name: small, algorithm: sliding_window_log, limit: 3, window: 1h, keys: 60}
  # These still count during the restarts.
  - {name: window, algorithm: sliding_window, limit: 50, window: 720h, keys: 60}
  - {name: bucket, algorithm: token_bucket, limit: 50, window: 720h, keys: 30, on_failure: deny}
steps:
  - load: {steady: 80, bursty: 20}
  - wait: 10s
  - restart: {nodes: all, settle: 20s}
  - wait: 10s
  - load: {}
  - fill: 30s
bounds: {extra: 0, missing: 0, unanswered: 0, keeps_usage: true, exit: 20s, ready: 15s}
