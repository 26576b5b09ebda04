tiers:
  default:
    - {name: log, algorithm: sliding_window_log, limit: 10, window: 720h}
  bucket:
    - {name: bucket, algorithm: token_bucket, limit: 10, window: 720h}
  fixed:
    - {name: fixed, algorithm: fixed_window, limit: 10, window: 7200h}
clients:
  alice: {tier: bucket}
