package node

const planRules = `tiers:
  default: []
  free:
    - {name: monthly, algorithm: fixed_window, limit: 3, window: month}
    - {name: team, by: [account], algorithm: fixed_window, limit: 3, window: month}
  pro:
    - {name: monthly, algorithm: fixed_window, limit: 10, window: month}
    - {name: team, by: [account], algorithm: fixed_window, limit: 10, window: month}
`
