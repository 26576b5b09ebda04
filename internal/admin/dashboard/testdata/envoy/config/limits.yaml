domain: edge
descriptors:
  - key: user
    rate_limit: {unit: month, requests_per_unit: 3}
