about: >-
  Five instances have a twentieth of a core and 20 requests a second each. After a burst, and after a freeze of two seconds, all
  keys have owners again within 20 seconds, while the ordinary traffic continues.
platform: {dns: all}
nodes: 1
patience: 10s
counters:
  - {name: daily, algorithm: sliding_window_log, limit: 10, window: 24h, keys: 200}
  - {name: busy, algorithm: sliding_window, limit: 1000, window: 1m, keys: 4000, never_full: true}
steps:
  - fill: 30s
  - scale: 5
  - settle: 20s
  - load: {steady: 100}
  - wait: 3s
  - throttle: {nodes: all, percent: 5}
  - expect: {for: 10s, unanswered: 5%}
  - load: {steady: 2000}
  - wait: 3s
  - load: {steady: 100}
  - wait: 20s
  - expect: {for: 10s, unanswered: 5%}
  - pause: {node: any, for: 2s}
  - wait: 20s
  - expect: {for: 10s, unanswered: 5%}
  - pause: {node: all, for: 2s}
  - wait: 20s
  - expect: {for: 10s, unanswered: 5%}
  - throttle: {nodes: all, percent: 100}
  - load: {}
  - fill: 30s
bounds: {no_new_limit: true, ownerless: any, unanswered: any, homeless: any}
