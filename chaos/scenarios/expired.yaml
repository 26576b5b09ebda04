about: >-
  The nodes' certificates expire under load. Their connections go on, and a new node stays out until the
  files are replaced.
serve: [--deadline=500ms]
nodes: 4
needs: 4
start: by_steps
counters:
  - {name: log, algorithm: sliding_window_log, limit: 100, window: 30m, keys: 100}
  - {name: fixed, algorithm: fixed_window, limit: 100, window: 7200h, keys: 100}
steps:
  - setup: {nodes: 0 1 2, certificate: {of: ours, for: 15s}, serve: [--peer-tls=certificates]}
  - start: 0 1 2
  - settle: 30s
  - fill: 60s
  - load: {steady: 300, bursty: 100}
  - await: {nodes: 0 1 2, in: log, text: the certificate has expired, within: 20s}
  - setup: {nodes: 3, certificate: {of: ours, for: 30m}, serve: [--peer-tls=certificates]}
  - start: 3
  - await: {nodes: 3, in: log, text: the certificate has expired, within: 20s}
  - wait: 5s
  - await: {nodes: 3, in: readyz, text: "503 ", within: 1s}
  - setup: {nodes: 0 1 2, certificate: {of: ours, for: 30m}}
  - settle: 30s
  - load: {}
  - fill: 60s
bounds: {extra: 0, unanswered: 0}
