leases: true
region: {name: eu, secret: certificates, service: {type: LoadBalancer}}
networkPolicy: {enabled: true, regions: [{ipBlock: {cidr: 192.0.2.0/24}}]}
rules: |
  regions:
    eu: {weight: 1, connect: ["eu.example:7705"]}
    us: {weight: 1, connect: ["us.example:7705"]}
  tiers:
    default:
      - {name: quota, scope: global, algorithm: token_bucket, limit: 6000, window: 60s}
