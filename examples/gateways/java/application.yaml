# Edit the lines marked RINGLIMIT.
ringlimit:
  nodes: ["127.0.0.1:7700", "127.0.0.1:7710", "127.0.0.1:7720"] # RINGLIMIT: the nodes' HTTP addresses
  when-gone: open # RINGLIMIT: open or closed, when no node answers
  timeout: 2s # RINGLIMIT: longer than your leaky_bucket rules let a request wait
  token: "TOKEN" # RINGLIMIT: the token, if the nodes have a token_file
  client-headers: [X-API-Key] # RINGLIMIT: the keys and attributes that clients send, never a verified user
  # TLS: ca: /etc/ringlimit/ringlimit-ca.crt

server:
  port: 8000
  http2.enabled: true

spring.cloud.gateway.server.webflux.routes:
  - id: app
    uri: http://127.0.0.1:8080 # RINGLIMIT: your application
    predicates: [Path=/**]
