# The dynamic configuration that traefik.yaml loads. Edit the lines marked RINGLIMIT.
# If the nodes use TLS, uncomment the lines marked TLS, and write https in the nodes' addresses.

http:
  services:
    app:
      loadBalancer:
        servers: # RINGLIMIT: your application
          - url: http://127.0.0.1:8080
    ringlimit:
      failover:
        service: nodes
        fallback: open # RINGLIMIT: open or closed, when no node answers
        errors:
          status: ["502-504"]
    nodes:
      middlewares: [after-timeout, again]
      loadBalancer:
        servers: # RINGLIMIT: the nodes' HTTP addresses
          - url: http://127.0.0.1:7700
          - url: http://127.0.0.1:7710
          - url: http://127.0.0.1:7720
        healthCheck: # skips nodes that are down, joining or leaving
          path: /readyz
          interval: 1s
          unhealthyInterval: 100ms # so that the nodes recover before `open` does
          timeout: 5s
        serversTransport: quick
    # Checks also fail if Traefik stalls or runs out of file descriptors while the nodes are up. To notice that, Traefik
    # keeps sending itself heartbeats over new connections. A failed heartbeat marks this service as down.
    open:
      middlewares: [reachable]
      loadBalancer:
        servers:
          - url: http://127.0.0.1:7708
        healthCheck:
          path: /heartbeat
          status: 503
          interval: 100ms
          unhealthyInterval: 5s
          timeout: 2s
        serversTransport: fresh
    closed:
      loadBalancer:
        servers: []
    pause:
      middlewares: [short-wait]
      loadBalancer:
        servers: []

  middlewares:
    identify:
      chain:
        # Put your site's own middlewares first in this list, so that they also apply to denials and preflights.
        # ringlimit never sees a request that fails authentication, so limit each IP address before it.
        middlewares: [clear] # add your authentication to the end of this list
    ringlimit:
      forwardAuth:
        # deny_status turns every denial into a 429. A 503 then always means that the node
        # counted nothing, so a retry is safe.
        address: &check http://127.0.0.1:7709/v1/authorize?deny_status=429&unidentified_status=400
        trustForwardHeader: true # the `web` entry point has already checked X-Forwarded-For
        authRequestHeaders: # Traefik adds the X-Forwarded headers
          - X-API-Key # RINGLIMIT: the header of identity.key
          # - CF-Connecting-IP # RINGLIMIT: the header of identity.client_ip_header
          # `clear` has removed the client's own copies of these four.
          - X-Tier
          - X-Account
          - X-Auth-User
          - X-Org-Id
    # A CORS preflight needs no API key. ringlimit recognizes it by its headers, so this check sends them all.
    # A request with a body is not a preflight, and without Content-Length ringlimit can tell only if it gets the body.
    ringlimit-preflight:
      forwardAuth:
        address: *check
        trustForwardHeader: true
        forwardBody: true
        maxBodySize: 65536
    token: # only for the check, so that the application never sees the token
      headers:
        customRequestHeaders:
          Ringlimit-Token: "TOKEN" # RINGLIMIT: the token, if the nodes have a token_file
    bounded: # answers 429 if too many checks are waiting, so that a flood cannot slow the nodes down
      inFlightReq:
        amount: 384
    # Neither ringlimit nor the application may get a client's own copy of these headers.
    clear:
      headers:
        customRequestHeaders:
          X-Forwarded-Method: ""
          X-Forwarded-Uri: ""
          X-Original-Method: ""
          X-Original-Uri: ""
          X-Tier: "" # RINGLIMIT: the header of identity.tier
          X-Account: ""
          X-Auth-User: ""
          # To count by organization, set this header in an authentication middleware before `ringlimit`.
          X-Org-Id: "" # RINGLIMIT: the headers of identity.attributes
          # PHP and WSGI servers may take an underscore for a hyphen.
          X_Tier: ""
          X_Account: ""
          X_Auth_User: ""
          X_Auth-User: ""
          X-Auth_User: ""
          X_Org_Id: ""
          X_Org-Id: ""
          X-Org_Id: ""
          X_API_Key: ""
          X_API-Key: ""
          X-API_Key: ""
    # The token, the port or the path is wrong. That does not end by itself, so it never fails open.
    misconfigured:
      errors:
        status: ["401-405"]
        statusRewrites: { "401-405": 503 }
        service: closed
    # Retry only after a failed connection, a refused token or a 503. After any other error, the
    # request may have been counted.
    again:
      retry:
        attempts: 6 # more than the number of nodes, because Traefik may pick a node twice
        status: ["401", "403", "503"]
    reachable: # the heartbeat can reuse the descriptors that it has just closed, so any failed connection counts too
      circuitBreaker:
        expression: NetworkErrorRatio() > 0.0
    after-timeout: # if Traefik has stalled, gives the heartbeat time to fail
      errors:
        status: ["504"]
        service: pause
    # These two delay the 503 of a service without servers.
    short-wait:
      retry: { attempts: 2, initialInterval: 100ms, status: ["503"] }
    long-wait:
      retry: { attempts: 2, initialInterval: 400ms, status: ["503"] }

  routers:
    app:
      rule: PathPrefix(`/`)
      entryPoints: [web]
      middlewares: [identify, ringlimit]
      service: app
    app-preflight: # the longer rule takes precedence
      rule: PathPrefix(`/`) && Method(`OPTIONS`) && HeaderRegexp(`Access-Control-Request-Method`, `.`) && !HeaderRegexp(`Content-Length`, `[1-9]`)
      entryPoints: [web]
      middlewares: [identify, ringlimit-preflight]
      service: app
    # A router that lists no entry points uses these two as well. The priority keeps it from getting the checks.
    ringlimit:
      rule: PathPrefix(`/`)
      priority: 1000000000
      entryPoints: [ringlimit]
      middlewares: [bounded, token, misconfigured]
      service: ringlimit
    pass:
      rule: PathPrefix(`/`)
      priority: 1000000000
      entryPoints: [pass]
      service: ping@internal
    heartbeat:
      rule: Path(`/heartbeat`)
      priority: 1000000001
      entryPoints: [pass]
      middlewares: [long-wait]
      service: closed
      observability: { accessLogs: false, metrics: false, tracing: false }

  serversTransports:
    fresh:
      maxIdleConnsPerHost: -1
    quick:
      # TLS: rootCAs: [/etc/traefik/ringlimit-ca.crt]
      # TLS: serverName: ringlimit.internal
      # TLS: disableHTTP2: true
      forwardingTimeouts:
        dialTimeout: 5s
        responseHeaderTimeout: 5s # RINGLIMIT: longer than your leaky_bucket rules let a request wait
