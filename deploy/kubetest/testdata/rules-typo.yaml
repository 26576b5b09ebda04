tiers:
  default:
    - {name: daily, algorithm: sliding_window_log, limt: 5, window: 24h}
