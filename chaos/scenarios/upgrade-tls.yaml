about: >-
  Under load a cluster of version 0.9.0 is upgraded, requires TLS, and goes
  over to certificates of its own.
from: 4048125e
serve: [--deadline=500ms]
nodes: 3
needs: 2
counters:
  - {name: log, algorithm: sliding_window_log, limit: 100, window: 30m, keys: 100}
  - {name: fixed, algorithm: fixed_window, limit: 100, window: 7200h, keys: 100}
steps:
  - fill: 60s
  - load: {steady: 300, bursty: 100}
  - restart: {nodes: all, settle: 20s}
  - setup: {nodes: all, serve: [--peer-tls=require], certificate: {of: ours}}
  - restart: {nodes: all, settle: 20s}
  - setup: {nodes: all, certificate: {of: ours, for: 30m}}
  - restart: {nodes: all, settle: 20s}
  - setup: {nodes: all, serve: [--peer-tls=certificates]}
  - restart: {nodes: all, settle: 20s}
  - load: {}
  - fill: 60s
bounds: {extra: 0, unanswered: 0}
