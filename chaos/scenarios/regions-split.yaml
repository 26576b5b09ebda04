about: >-
  Two regions lend to each other. Then a node of the first region is cut off from its cluster but not from the other
  region, and a link within the second region fails. No window exceeds the global limit.
serve: [--deadline=500ms]
nodes: 3
needs: 3
network: namespaces
regions: [{name: eu, weight: 1}, {name: us, weight: 1}]
counters:
  - {name: quota, scope: global, algorithm: sliding_window_log, limit: 90, window: 10s, keys: 12, on_failure: deny}
steps:
  - wait: 3s # until all links are up
  - load: {steady: 200, regions: {eu: 9, us: 1}}
  - expect: {for: 8s, least: {eu: 55%}} # its part is 50%
  - cut: {from: [0], to: [1, 2]}
  - cut: {from: [3], to: [4]}
  - load: {steady: 200, regions: {eu: 1, us: 3}}
  - expect: {for: 25s, owned_within: 15s, ring_changes: 1}
  - heal: true
  - settle: 40s
  - fresh_keys: true
  - load: {steady: 200, regions: {eu: 1, us: 9}}
  - expect: {for: 8s, least: {us: 55%}}
bounds: {extra: 0, every_window: true, missing: any, unanswered: any}
