about: The links between three regions are cut for a minute while units are lent; each admits its part, and borrows again after the healing.
serve: [--deadline=500ms] # on a busy machine a node may wait longer for the processor than the usual 50 ms
nodes: 2
regions: [{name: eu, weight: 2}, {name: us, weight: 1}, {name: ap, weight: 1}]
link_delay: 75ms
counters:
  - {name: quota, scope: global, algorithm: sliding_window_log, limit: 2400, window: 10s, keys: 1}
steps:
  - wait: 3s # until all links are up
  - load: {steady: 290, regions: {eu: 1, us: 18, ap: 1}}
  - expect: {for: 5s, least: {us: 40%}} # its part is 25 %
  - links: cut
  - load: {steady: 600} # each is asked for more than its part
  - wait: 20s # until what was lent has been charged, and has expired
  - repeat:
      times: 4
      steps:
        - expect: {for: 10s, least: {eu: 48%, us: 24%, ap: 24%}, most: {eu: 50%, us: 25%, ap: 25%}}
  - links: healed
  - load: {steady: 290, regions: {eu: 1, us: 18, ap: 1}}
  - wait: 5s
  - expect: {for: 10s, least: {us: 60%, all: 85%}}
bounds: {extra: 0, every_window: true, missing: any, unanswered: 0, latency: 100ms}
