# The limits for ../envoy.yaml, in the format of Envoy's rate limit service.
domain: edge
descriptors:
  - key: generic_key
    value: login
    descriptors:
      - key: remote_address
        rate_limit: {unit: minute, requests_per_unit: 3, name: logins}
  - key: remote_address
    rate_limit: {unit: hour, requests_per_unit: 1000, name: per-address}
  - key: user
    rate_limit: {unit: day, requests_per_unit: 5}
  - key: user
    value: root
    rate_limit: {unlimited: true}
  - key: tokens
    rate_limit: {unit: minute, requests_per_unit: 20}
