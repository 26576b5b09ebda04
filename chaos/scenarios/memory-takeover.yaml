about: Three full nodes in containers of the size that the manual gives are restarted in turn, and one is killed; no node runs out of memory, and used-up keys get nothing.
nodes: 3
needs: 3
serve: [--memory=48MiB, --deadline=500ms]
cgroup_memory: 89MiB # (48 MiB + 32 MiB) / 0.9
counters:
  - {name: denied, algorithm: sliding_window_log, limit: 20, window: 30m, keys: 50}
  - {name: spray, algorithm: sliding_window_log, limit: 100, window: 30m, keys: 400000, once: true}
steps:
  - fill: 60s
  - load: {steady: 100}
  - flood: 120s
  - restart: {nodes: all, settle: 60s}
  - kill: any
  - settle: 60s
  - load: {}
  - fill: 60s
# Once memory is full, the flood exceeds fallback_capacity.
bounds: {extra: 0, unanswered: any, wrong_denials: any}
