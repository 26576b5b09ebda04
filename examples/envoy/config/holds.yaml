# The limits for ../holds.yaml.
domain: llm
descriptors:
  - key: parallel
    rate_limit: {algorithm: concurrency, requests_per_unit: 2, longest: 70s, name: parallel}
  - key: tokens
    rate_limit: {unit: day, requests_per_unit: 10000, estimate: 2000, longest: 70s, name: tokens}
