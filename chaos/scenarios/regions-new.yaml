about: A third region starts and all get the new list; it borrows at once, and has its part a window and a lease later.
serve: [--deadline=500ms] # on a busy machine a node may wait longer for the processor than the usual 50 ms
nodes: 2
regions: [{name: eu, weight: 1}, {name: us, weight: 1}, {name: ap, weight: 1, later: true}]
link_delay: 75ms
counters:
  - {name: quota, scope: global, algorithm: sliding_window_log, limit: 2400, window: 10s, keys: 1}
steps:
  - region: {name: ap, do: start}
  - load: {steady: 1000, regions: {eu: 1, us: 1}}
  - expect: {for: 3s, least: {all: 95%}}
  - region: {name: ap, do: list}
  - load: {steady: 600, regions: {ap: 1}}
  - wait: 4s # the others have used up the limit: a part that came too early would be extra
  - fresh_keys: true
  - expect: {for: 4s, least: {ap: 50%}, most: {ap: 1600}} # of the others' two thirds
  - load: {steady: 600}
  - wait: 12s
  - links: cut # so that what it admits is its own
  - fresh_keys: true
  - expect: {for: 6s, least: {eu: 800, us: 800, ap: 800}}
bounds: {extra: 0, every_window: true, missing: any, unanswered: 0, latency: 100ms}
