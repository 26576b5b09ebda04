about: Three regions, 75 ms apart, share one limit; the busy one borrows far more than its part, and no check waits for a link.
serve: [--deadline=500ms] # on a busy machine a node may wait longer for the processor than the usual 50 ms
nodes: 2
regions: [{name: eu, weight: 2}, {name: us, weight: 1}, {name: ap, weight: 1}]
link_delay: 75ms
counters:
  - {name: quota, scope: global, algorithm: sliding_window_log, limit: 2400, window: 10s, keys: 1}
steps:
  - wait: 3s # until all links are up
  - load: {steady: 290, regions: {eu: 1, us: 18, ap: 1}} # 120 % of the limit, most of it where the part is 25 %
  - expect: {for: 10s, least: {us: 75%, all: 90%}}
  - load: {steady: 290, regions: {eu: 1, us: 1, ap: 18}}
  - expect: {for: 10s, least: {ap: 60%, all: 85%}}
  - fresh_keys: true
  - load: {steady: 900} # all want far more than there is
  - expect: {for: 6s, least: {all: 95%}}
bounds: {extra: 0, every_window: true, missing: any, unanswered: 0, latency: 100ms}
