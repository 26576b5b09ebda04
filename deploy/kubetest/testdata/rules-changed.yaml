tiers:
  default:
    - {name: daily, algorithm: sliding_window_log, limit: 5, window: 24h}
  gold:
    - {name: daily, algorithm: sliding_window_log, limit: 100, window: 24h}
