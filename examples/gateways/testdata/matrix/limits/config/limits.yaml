domain: edge
descriptors:
  - {key: remote_address, rate_limit: {unit: year, requests_per_unit: 5}}
  - {key: masked_remote_address, rate_limit: {unit: year, requests_per_unit: 5}}
  - {key: user, rate_limit: {unit: year, requests_per_unit: 5}}
