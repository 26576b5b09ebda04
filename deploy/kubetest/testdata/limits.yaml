# A fixed window would give new quota to a run that crosses midnight.
domain: edge
descriptors:
  - key: user
    rate_limit: {unit: day, requests_per_unit: 5, algorithm: sliding_window_log}
