about: A region is killed while it has borrowed; the others admit their parts, and a window and a lease after it is marked as gone the whole limit.
serve: [--deadline=500ms] # on a busy machine a node may wait longer for the processor than the usual 50 ms
nodes: 2
regions: [{name: eu, weight: 2}, {name: us, weight: 1}, {name: ap, weight: 1}]
link_delay: 75ms
counters:
  - {name: quota, scope: global, algorithm: sliding_window_log, limit: 2400, window: 10s, keys: 1}
steps:
  - wait: 3s # until all links are up
  - load: {steady: 290, regions: {eu: 1, us: 1, ap: 18}}
  - expect: {for: 5s, least: {ap: 40%}} # its part is 25 %
  - region: {name: ap, do: kill}
  - load: {steady: 500} # each is asked for more than its part
  - wait: 14s # until what was lent has been charged, and has expired
  - expect: {for: 10s, least: {eu: 44%, us: 22%, all: 72%}, most: {all: 75%}} # these two still lend to each other
  - region: {name: ap, do: gone}
  - expect: {for: 9s, most: {all: 75%}} # for all that they know it has used its part until now
  - wait: 10s # its leases end, and the parts grow
  - fresh_keys: true # of the old one, what was borrowed expires late
  - expect: {for: 8s, least: {all: 98%}}
bounds: {extra: 0, every_window: true, missing: any, unanswered: 0, latency: 100ms}
