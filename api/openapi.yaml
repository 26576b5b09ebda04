# The tests in api/conformance check this file against running nodes.
openapi: 3.0.3
info:
  title: ringlimit
  version: '1'
  description: |
    ringlimit is a distributed rate limiter. Every node serves the HTTP API (port 7700 by default) and the admin API
    (port 7704). You can call any node. See docs/reference/http-api.md for examples.

    On the admin port, a name at the end of a path can also go into the query, as in `/v1/clients/?name=a%2F%2Fb`.
    Use that form behind a proxy, which may change the path. To keep a key out of the proxy's log, send the
    percent-encoded name in the header `Ringlimit-Name` instead.

    These rules apply to all operations:

    - A request body is JSON with `Content-Type: application/json`. Unknown and duplicate fields are errors.
      In place of an empty map, such as `attributes`, a request may have `[]`, as PHP writes it. An optional field that is
      `null` counts as absent. Common variations of the header, such as `charset=utf8`, are accepted. Another content
      type, or a repeated header, gets status 400 on the HTTP port and 415 on the admin port.
    - Later versions may add fields to responses, so ignore fields that you do not know.
    - Every `GET` operation also accepts `HEAD`. Operations marked `x-any-method` accept all methods.
    - An unknown path gets status 404. An unsupported method gets status 405 and an `Allow` header. Both responses
      have a `Problem` body. Request headers over 256 KiB get status 431.
    - Every response of the admin API has the headers `Ringlimit-Admin-Level`, `Ringlimit-Ipv6-Prefix` and
      `X-Content-Type-Options`. It also has `Ringlimit-Ignore-Path-Case` if that setting is on. They are described under
      `components.headers`.
    - Tokens are required only if the node is configured with them. A node can also accept TLS client certificates.
      See docs/reference/security.md.

servers:
  - {url: 'http://127.0.0.1:7700', description: The HTTP port}

security: [{}, {token: []}, {bearerToken: []}]

tags:
  - {name: Checks, description: Decide whether requests are allowed.}
  - {name: Holds, description: Reserve part of a limit while a request runs.}
  - {name: Waiting, description: Wait for limits in one line with all other processes.}
  - {name: Gateways, description: External authorization for reverse proxies.}
  - {name: Health, description: Probes for load balancers and supervisors.}
  - {name: Rules, description: Read and change the rules of the cluster.}
  - {name: Cluster, description: Inspect and operate the cluster.}
  - {name: Dashboard, description: The web dashboard.}
  - {name: Diagnostics, description: Metrics and profiles.}

paths:
  /v1/check:
    post:
      operationId: check
      tags: [Checks]
      summary: Check a request
      description: |
        Decides whether a request is allowed, and counts its cost if it is. A denial also has status 200. Do not retry
        a check that got no response, because it may have been counted. The token needs the `check` permission.
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/CheckRequest'}
            example: {key: alice, route: POST /v1/charges}
      responses:
        '200':
          description: The decision.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/CheckResponse'}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '403': {$ref: '#/components/responses/Forbidden'}
        '413': {$ref: '#/components/responses/TooLarge'}
        '500': {$ref: '#/components/responses/InternalError'}
        '501': {$ref: '#/components/responses/NoHolds'}
        '503': {$ref: '#/components/responses/Unavailable'}

  /v1/checks:
    post:
      operationId: checkBatch
      tags: [Checks]
      summary: Check up to 1,000 requests
      description: |
        Decides each check separately. An invalid check gets an error as its result and does not affect the others.
        The token needs the `check` permission.
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/BatchRequest'}
            example: {checks: [{key: alice}, {key: bob, cost: 5}]}
      responses:
        '200':
          description: One result for each check, in the same order.
          headers:
            Ringlimit-Overloaded: {$ref: '#/components/headers/Ringlimit-Overloaded'}
          content:
            application/json:
              schema: {$ref: '#/components/schemas/BatchResponse'}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '403': {$ref: '#/components/responses/Forbidden'}
        '413': {$ref: '#/components/responses/TooLarge'}
        '503':
          description: The request was canceled before all checks were decided.
          headers:
            Cache-Control: {$ref: '#/components/headers/Cache-Control'}
          content:
            application/problem+json:
              schema: {$ref: '#/components/schemas/Problem'}

  /v1/usage:
    post:
      operationId: usage
      tags: [Checks]
      summary: Get a client's usage of all its limits
      description: |
        Lists the client's limits on all routes, and charges nothing. `cost`, `peek` and `explain` have no effect. The
        status is 503 if the owner of a counter does not answer. The token needs the `check` permission.

        A rule that counts by IP address, by an attribute or by route appears only if the request has that value.
      parameters:
        - name: search
          in: query
          description: |
            Search all counters of the cluster for the client's, as the command does. This also finds limits that callers
            send, and counters by values that the request lacks. It costs too much to do for each of a client's requests.
          schema: {type: boolean}
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/UsageRequest'}
            example: {key: alice}
      responses:
        '200':
          description: The usage.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Usage'}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '403': {$ref: '#/components/responses/Forbidden'}
        '413': {$ref: '#/components/responses/TooLarge'}
        '503': {$ref: '#/components/responses/Unavailable'}

  /v1/refund:
    post:
      operationId: refund
      tags: [Checks]
      summary: Refund the cost of an allowed request
      description: |
        Returns `cost` to every limit of the request, or to the rules in `only`. A refund never raises the remaining
        quota above the limit. Send a refund only after a decision with `allowed: true`. The token needs the `refund`
        permission.
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/RefundRequest'}
            example: {key: alice, cost: 10}
      responses:
        '200':
          description: The state of the limits after the refund.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Decision'}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '403': {$ref: '#/components/responses/Forbidden'}
        '413': {$ref: '#/components/responses/TooLarge'}
        '424':
          description: The refund may have missed some limits. Do not retry, because the others would get it twice.
          headers:
            Cache-Control: {$ref: '#/components/headers/Cache-Control'}
          content:
            application/problem+json:
              schema: {$ref: '#/components/schemas/Problem'}
        '503':
          description: The refund was not sent. You can retry it on another node.
          headers:
            Cache-Control: {$ref: '#/components/headers/Cache-Control'}
          content:
            application/problem+json:
              schema: {$ref: '#/components/schemas/Problem'}

  /v1/reset:
    post:
      operationId: reset
      tags: [Checks]
      summary: Give a client its whole quota back
      description: |
        Empties the client's counters and lifts the blocks of `block_for`. Without `route`, it covers every counter that
        the request can name, on all routes. Without `tier`, it covers all tiers. It is safe to retry.
        The token needs the `refund` permission.
      parameters:
        - name: search
          in: query
          description: |
            Search all counters of the cluster for the client's, as the command does. This also finds limits that callers
            send, and counters by values that the request lacks. It costs too much to do for each of a client's requests.
          schema: {type: boolean}
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/ResetRequest'}
            example: {key: alice}
      responses:
        '200':
          description: The rules that were reset.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/ResetResponse'}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '403': {$ref: '#/components/responses/Forbidden'}
        '413': {$ref: '#/components/responses/TooLarge'}
        '503': {$ref: '#/components/responses/Unavailable'}

  /v1/reserve:
    post:
      operationId: reserve
      tags: [Holds]
      summary: Check a request and take a hold
      description: |
        A hold reserves a slot of a concurrency limit, or units for a cost that is known only later. End the hold with
        `/v1/settle`. The token needs the `check` permission.
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/ReserveRequest'}
            example: {key: alice, estimate: 30}
      responses:
        '200':
          description: The decision, with the ID of the hold if the request is allowed.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/ReserveResponse'}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '403': {$ref: '#/components/responses/Forbidden'}
        '413': {$ref: '#/components/responses/TooLarge'}
        '500': {$ref: '#/components/responses/InternalError'}
        '501': {$ref: '#/components/responses/NoHolds'}
        '503': {$ref: '#/components/responses/Unavailable'}

  /v1/settle:
    post:
      operationId: settle
      tags: [Holds]
      summary: End a hold and count its real cost
      description: |
        Any node accepts the call, and it is safe to retry. The token needs the `check` permission.
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/SettleRequest'}
            example: {hold: a.L4OAHVE2C44UOWZLHCXHZTFM2R, cost: 12}
      responses:
        '200':
          description: >-
            The hold is settled, and its cost is stored as durably as the rule requires. A repeated call within 10
            seconds gets the same response.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/SettleResponse'}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '403': {$ref: '#/components/responses/Forbidden'}
        '404':
          description: The hold has already ended, or its node has crashed. This call counted nothing.
          headers:
            Cache-Control: {$ref: '#/components/headers/Cache-Control'}
          content:
            application/problem+json:
              schema: {$ref: '#/components/schemas/Problem'}
        '413': {$ref: '#/components/responses/TooLarge'}
        '500': {$ref: '#/components/responses/InternalError'}
        '501': {$ref: '#/components/responses/NoHolds'}
        '503': {$ref: '#/components/responses/Unavailable'}

  /v1/renew:
    post:
      operationId: renew
      tags: [Holds]
      summary: Extend holds
      description: |
        Any node accepts the call, and it is safe to retry. The token needs the `check` permission. A call that gets
        status 503 still extends the holds that it can reach.
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/RenewRequest'}
            example: {holds: [a.L4OAHVE2C44UOWZLHCXHZTFM2R], ttl_s: 120}
      responses:
        '200':
          description: The holds that still existed have been extended.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/RenewResponse'}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '403': {$ref: '#/components/responses/Forbidden'}
        '413': {$ref: '#/components/responses/TooLarge'}
        '500': {$ref: '#/components/responses/InternalError'}
        '501': {$ref: '#/components/responses/NoHolds'}
        '503': {$ref: '#/components/responses/Unavailable'}

  /v1/reserves:
    post:
      operationId: reserveBatch
      tags: [Holds]
      summary: Take up to 1,000 holds
      description: |
        Decides each entry as `/v1/reserve` does, in no particular order. An entry that fails does not affect the others.
        The token needs the `check` permission.
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/ReserveBatchRequest'}
            example: {reserves: [{key: alice, estimate: 30}, {key: bob}]}
      responses:
        '200':
          description: One result for each entry, in the same order.
          headers:
            Ringlimit-Overloaded: {$ref: '#/components/headers/Ringlimit-Overloaded'}
          content:
            application/json:
              schema: {$ref: '#/components/schemas/ReserveBatchResponse'}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '403': {$ref: '#/components/responses/Forbidden'}
        '413': {$ref: '#/components/responses/TooLarge'}

  /v1/settles:
    post:
      operationId: settleBatch
      tags: [Holds]
      summary: End up to 1,000 holds
      description: |
        Settles each entry as `/v1/settle` does. An entry that is not confirmed within 500 ms gets an error with status
        503, and is safe to retry. The token needs the `check` permission.
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/SettleBatchRequest'}
            example: {settles: [{hold: a.L4OAHVE2C44UOWZLHCXHZTFM2R, cost: 12}]}
      responses:
        '200':
          description: One result for each entry, in the same order.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/SettleBatchResponse'}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '403': {$ref: '#/components/responses/Forbidden'}
        '413': {$ref: '#/components/responses/TooLarge'}

  /v1/acquire:
    post:
      operationId: acquire
      tags: [Waiting]
      summary: Ask for the turns of up to 1,000 waiters
      description: |
        Allows all checks of a waiter, or none. Unless a result is allowed or final, send the waiter again after
        `retry_in_ms`, with its `ticket`. A waiter that fails does not affect the others. The token needs the `check`
        permission.
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/AcquireRequest'}
            example: {waiters: [{checks: [{key: model}], cost: 30, hold: true}]}
      responses:
        '200':
          description: One result for each waiter, in the same order.
          headers:
            Ringlimit-Overloaded: {$ref: '#/components/headers/Ringlimit-Overloaded'}
          content:
            application/json:
              schema: {$ref: '#/components/schemas/AcquireResponse'}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '403': {$ref: '#/components/responses/Forbidden'}
        '413': {$ref: '#/components/responses/TooLarge'}

  /v1/pause:
    post:
      operationId: pause
      tags: [Waiting]
      summary: Pause limits for all waiters
      description: |
        Keeps all waiters from the limits and keys of the checks. Other requests are not affected. The call is safe to
        retry. The token needs the `check` permission.
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/PauseRequest'}
            example: {checks: [{key: model}], duration_ms: 20000}
      responses:
        '200':
          description: The owners of the counters have the pause.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/PauseResponse'}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '403': {$ref: '#/components/responses/Forbidden'}
        '413': {$ref: '#/components/responses/TooLarge'}
        '503': {$ref: '#/components/responses/Unavailable'}

  /v1/authorize:
    get:
      operationId: authorize
      tags: [Gateways]
      summary: Check a request for a gateway
      description: |
        Reads the client, route and tier from headers, and returns the decision as a status code. The endpoint accepts
        any method and ignores the body. If a `leaky_bucket` rule delays the request, the response is delayed.

        The headers listed here are the defaults. The `identity` settings can name other headers, including one for
        the tier, and where to find attributes.

        The token needs the `check` permission and must be in `Ringlimit-Token`, because `Authorization` belongs to
        the gateway's client.
      x-any-method: true
      security: [{}, {token: []}]
      parameters:
        - name: deny_status
          in: query
          description: The status for denials and other 4xx errors. nginx needs 403. Other values are ignored.
          schema: {type: integer, enum: [403, 429]}
        - name: unidentified_status
          in: query
          description: |
            The status for a denial whose client is not identified, in place of `deny_status`. That is the case if the
            key or a required attribute is missing or invalid, or if the client is counted under the address of an
            untrusted proxy. Other values are ignored.
          schema: {type: integer, enum: [400]}
        - name: hold
          in: query
          description: |
            Takes a hold that expires after this duration, from `1s` to `24h`. The request is invalid if the client's own
            URI, in a header such as `X-Forwarded-Uri`, has the same parameter.
          schema: {type: string, example: 10m}
        - $ref: '#/components/parameters/X-API-Key'
        - $ref: '#/components/parameters/X-Forwarded-For'
        - $ref: '#/components/parameters/X-Forwarded-Method'
        - $ref: '#/components/parameters/X-Forwarded-Uri'
        - $ref: '#/components/parameters/X-Original-Method'
        - $ref: '#/components/parameters/X-Original-URI'
      responses:
        '200': {$ref: '#/components/responses/Authorized'}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '403': {$ref: '#/components/responses/AuthorizeForbidden'}
        '429': {$ref: '#/components/responses/Denied'}
        '500': {$ref: '#/components/responses/InternalError'}
        '501': {$ref: '#/components/responses/NoHolds'}
        '503': {$ref: '#/components/responses/AuthorizeUnavailable'}

  /v1/authorize/{path}:
    parameters:
      - name: path
        in: path
        required: true
        description: The path of the client's request. It may contain slashes.
        schema: {type: string}
    get:
      operationId: authorizePath
      tags: [Gateways]
      summary: Check a request whose path is appended to the URL
      description: |
        Works like `/v1/authorize`, for gateways that append the client's path, such as Envoy with `ext_authz`. The
        method and the appended path form the route, unless headers name another route. The query string is the client's,
        and is read only for `identity.attributes`.
      x-any-method: true
      security: [{}, {token: []}]
      parameters:
        - $ref: '#/components/parameters/X-API-Key'
        - $ref: '#/components/parameters/X-Forwarded-For'
        - $ref: '#/components/parameters/X-Forwarded-Method'
        - $ref: '#/components/parameters/X-Forwarded-Uri'
        - $ref: '#/components/parameters/X-Original-Method'
        - $ref: '#/components/parameters/X-Original-URI'
      responses:
        '200': {$ref: '#/components/responses/Authorized'}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '403': {$ref: '#/components/responses/AuthorizeForbidden'}
        '429': {$ref: '#/components/responses/Denied'}
        '500': {$ref: '#/components/responses/InternalError'}
        '503': {$ref: '#/components/responses/AuthorizeUnavailable'}

  /livez:
    get:
      operationId: live
      tags: [Health]
      summary: Check that the process is running
      security: []
      responses:
        '200':
          description: The process is running.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Liveness'}
    options:
      operationId: liveWithOptions
      tags: [Health]
      summary: The same as GET, for HAProxy's default health check
      security: []
      responses:
        '200':
          description: The process is running.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Liveness'}

  /readyz:
    get:
      operationId: ready
      tags: [Health]
      summary: Check that the node is ready for requests
      security: []
      parameters:
        - name: serving
          in: query
          allowEmptyValue: true
          description: |
            If present, the response is also 503 while the node is still waiting for its cluster, during a split wait,
            and while the node is cut off. With the value `joined`, only the first of these applies. Use that value
            for load balancers, because a split wait affects all nodes at once.
          schema: {type: string}
      responses:
        '200':
          description: The node is ready.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Readiness'}
        '503':
          description: The node is not ready. `reason` explains why.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Readiness'}
    options:
      operationId: readyWithOptions
      tags: [Health]
      summary: The same as GET, for HAProxy's default health check
      security: []
      parameters:
        - {name: serving, in: query, allowEmptyValue: true, description: As for GET., schema: {type: string}}
      responses:
        '200':
          description: The node is ready.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Readiness'}
        '503':
          description: The node is not ready. `reason` explains why.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Readiness'}

  /v1/limits:
    get:
      operationId: getRules
      tags: [Rules]
      summary: Get all rules
      description: |
        On the HTTP port, the token needs the `read` permission. If that port requires neither a token nor a client
        certificate, the response has only `tiers` and `regions`. Only the admin port sends an `ETag` and supports
        conditional and range requests.
      servers:
        - {url: 'http://127.0.0.1:7700', description: The HTTP port}
        - {url: 'http://127.0.0.1:7704', description: The admin port}
      security: [{}, {token: []}, {bearerToken: []}, {adminToken: []}]
      parameters:
        - $ref: '#/components/parameters/If-None-Match'
        - $ref: '#/components/parameters/If-Match'
        - $ref: '#/components/parameters/Range'
      responses:
        '200':
          description: All active rules.
          headers:
            ETag: {$ref: '#/components/headers/ETag'}
            Cache-Control: {$ref: '#/components/headers/Cache-Control'}
            Accept-Ranges: {$ref: '#/components/headers/Accept-Ranges'}
          content:
            application/json:
              schema: {$ref: '#/components/schemas/RuleSet'}
        '206': {$ref: '#/components/responses/PartialContent'}
        '304': {$ref: '#/components/responses/NotModified'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '403': {$ref: '#/components/responses/Forbidden'}
        '412': {$ref: '#/components/responses/ReadPreconditionFailed'}
        '416': {$ref: '#/components/responses/RangeNotSatisfiable'}
        '503': {$ref: '#/components/responses/Unavailable'}

  /v1/limits/{tier}:
    servers: [{url: 'http://127.0.0.1:7704', description: The admin port}]
    parameters:
      - name: tier
        in: path
        required: true
        description: The name of the tier.
        schema: {type: string}
    get:
      operationId: getTier
      tags: [Rules]
      summary: Get a tier
      description: |
        On the HTTP port, the token needs the `read` permission. Only the admin port sends an `ETag` and supports
        conditional and range requests.
      servers:
        - {url: 'http://127.0.0.1:7700', description: The HTTP port}
        - {url: 'http://127.0.0.1:7704', description: The admin port}
      security: [{}, {token: []}, {bearerToken: []}, {adminToken: []}]
      parameters:
        - $ref: '#/components/parameters/If-None-Match'
        - $ref: '#/components/parameters/If-Match'
        - $ref: '#/components/parameters/Range'
      responses:
        '200':
          description: The active version.
          headers:
            ETag: {$ref: '#/components/headers/ETag'}
            Cache-Control: {$ref: '#/components/headers/Cache-Control'}
            Accept-Ranges: {$ref: '#/components/headers/Accept-Ranges'}
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Tier'}
        '206': {$ref: '#/components/responses/PartialContent'}
        '304': {$ref: '#/components/responses/NotModified'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '403': {$ref: '#/components/responses/Forbidden'}
        '404': {$ref: '#/components/responses/NotFound'}
        '412': {$ref: '#/components/responses/ReadPreconditionFailed'}
        '416': {$ref: '#/components/responses/RangeNotSatisfiable'}
        '503': {$ref: '#/components/responses/Unavailable'}
    put:
      operationId: putTier
      tags: [Rules]
      summary: Create or replace a tier
      description: |
        A body with `rules` replaces the whole tier. A body that is a single rule replaces the rule with the same
        `name`, or is added to the tier.

        A single rule without a `name` replaces the rule with the same `route_pattern`. It inherits `name`, `by`,
        `priority`, `counter`, `always`, `count`, `costs`, `estimate`, `block_for`, `on_missing`, `on_failure`,
        `durability`, `scope` and `retry_jitter` from that rule, unless it sets them. An unlimited rule inherits only
        `name`, `by` and `priority`. A `concurrency` rule inherits no `count`, `costs`, `estimate`, `block_for` or
        `durability`. Setting `estimate` drops `count: requests`, and the reverse is also true. If any other inherited
        field conflicts with the new rule, as `scope: global` does with `concurrency`, the status is 400. Fields that
        are not inherited return to their defaults, so omitting `shadow` enforces a dry-run rule.

        If no rule has the pattern, the rule is added with the pattern as its name. If several rules have
        the pattern, it replaces the rule that is named after the pattern. If there is no such rule, the status is
        400.
      security: [{}, {adminToken: []}]
      parameters:
        - $ref: '#/components/parameters/If-Match'
        - $ref: '#/components/parameters/If-None-Match'
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/TierChange'}
            example: {name: global, algorithm: token_bucket, limit: 500, window: 60s}
      responses:
        '200':
          description: Replaced. The body is the stored version.
          headers:
            Ringlimit-ETag: {$ref: '#/components/headers/Ringlimit-ETag'}
            Ringlimit-Warning: {$ref: '#/components/headers/Ringlimit-Warning'}
            Ringlimit-Unconfirmed: {$ref: '#/components/headers/Ringlimit-Unconfirmed'}
            Ringlimit-Unreached-Nodes: {$ref: '#/components/headers/Ringlimit-Unreached-Nodes'}
            ETag: {$ref: '#/components/headers/ETag'}
            Content-Location: {$ref: '#/components/headers/Content-Location'}
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Tier'}
        '201':
          description: Created. The body is the stored version.
          headers:
            Ringlimit-ETag: {$ref: '#/components/headers/Ringlimit-ETag'}
            Ringlimit-Warning: {$ref: '#/components/headers/Ringlimit-Warning'}
            Ringlimit-Unconfirmed: {$ref: '#/components/headers/Ringlimit-Unconfirmed'}
            Ringlimit-Unreached-Nodes: {$ref: '#/components/headers/Ringlimit-Unreached-Nodes'}
            ETag: {$ref: '#/components/headers/ETag'}
            Content-Location: {$ref: '#/components/headers/Content-Location'}
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Tier'}
        '400': {$ref: '#/components/responses/InvalidRules'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '403': {$ref: '#/components/responses/Forbidden'}
        '412': {$ref: '#/components/responses/PreconditionFailed'}
        '413': {$ref: '#/components/responses/TooLarge'}
        '415': {$ref: '#/components/responses/UnsupportedMediaType'}
        '500': {$ref: '#/components/responses/NotSaved'}
        '503': {$ref: '#/components/responses/Unavailable'}
        '507': {$ref: '#/components/responses/TooManyRules'}
    delete:
      operationId: deleteTier
      tags: [Rules]
      summary: Delete a tier
      description: |
        Afterwards, a check that names the tier gets status 400.
      security: [{}, {adminToken: []}]
      parameters:
        - $ref: '#/components/parameters/If-Match'
        - $ref: '#/components/parameters/If-None-Match'
      responses:
        '204': {$ref: '#/components/responses/Deleted'}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '403': {$ref: '#/components/responses/Forbidden'}
        '404': {$ref: '#/components/responses/NotFound'}
        '409':
          description: Clients are still assigned to the tier. `clients` lists up to 100 of them.
          headers:
            Cache-Control: {$ref: '#/components/headers/Cache-Control'}
          content:
            application/problem+json:
              schema: {$ref: '#/components/schemas/AdminProblem'}
        '412': {$ref: '#/components/responses/PreconditionFailed'}
        '500': {$ref: '#/components/responses/NotSaved'}
        '503': {$ref: '#/components/responses/Unavailable'}

  /v1/clients/{client}:
    servers: [{url: 'http://127.0.0.1:7704', description: The admin port}]
    parameters:
      - name: client
        in: path
        required: true
        description: The client's key, IP address or CIDR range, percent-encoded. For example, `a/b` is `a%2Fb`.
        schema: {type: string}
    get:
      operationId: getClient
      tags: [Rules]
      summary: Get a client's entry
      description: |
        With `names: hashed`, an entry may be stored under a hash. You can still request it by its key, and
        `Content-Location` then has the stored path.
      security: [{}, {adminToken: []}]
      parameters:
        - $ref: '#/components/parameters/If-None-Match'
        - $ref: '#/components/parameters/If-Match'
        - $ref: '#/components/parameters/Range'
      responses:
        '200':
          description: The active version.
          headers:
            ETag: {$ref: '#/components/headers/ETag'}
            Cache-Control: {$ref: '#/components/headers/Cache-Control'}
            Accept-Ranges: {$ref: '#/components/headers/Accept-Ranges'}
            Content-Location: {$ref: '#/components/headers/Content-Location'}
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Client'}
        '206': {$ref: '#/components/responses/PartialContent'}
        '304': {$ref: '#/components/responses/NotModified'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '403': {$ref: '#/components/responses/Forbidden'}
        '404': {$ref: '#/components/responses/NotFound'}
        '412': {$ref: '#/components/responses/ReadPreconditionFailed'}
        '416': {$ref: '#/components/responses/RangeNotSatisfiable'}
        '503': {$ref: '#/components/responses/Unavailable'}
    put:
      operationId: putClient
      tags: [Rules]
      summary: Create or replace a client's entry
      description: |
        The body needs `tier`, `rules` or both.
      security: [{}, {adminToken: []}]
      parameters:
        - $ref: '#/components/parameters/If-Match'
        - $ref: '#/components/parameters/If-None-Match'
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/Client'}
            example: {tier: free}
      responses:
        '200':
          description: Replaced. The body is the stored version.
          headers:
            Ringlimit-ETag: {$ref: '#/components/headers/Ringlimit-ETag'}
            Ringlimit-Warning: {$ref: '#/components/headers/Ringlimit-Warning'}
            Ringlimit-Unconfirmed: {$ref: '#/components/headers/Ringlimit-Unconfirmed'}
            Ringlimit-Unreached-Nodes: {$ref: '#/components/headers/Ringlimit-Unreached-Nodes'}
            ETag: {$ref: '#/components/headers/ETag'}
            Content-Location: {$ref: '#/components/headers/Content-Location'}
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Client'}
        '201':
          description: Created. The body is the stored version.
          headers:
            Ringlimit-ETag: {$ref: '#/components/headers/Ringlimit-ETag'}
            Ringlimit-Warning: {$ref: '#/components/headers/Ringlimit-Warning'}
            Ringlimit-Unconfirmed: {$ref: '#/components/headers/Ringlimit-Unconfirmed'}
            Ringlimit-Unreached-Nodes: {$ref: '#/components/headers/Ringlimit-Unreached-Nodes'}
            ETag: {$ref: '#/components/headers/ETag'}
            Content-Location: {$ref: '#/components/headers/Content-Location'}
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Client'}
        '400': {$ref: '#/components/responses/InvalidRules'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '403': {$ref: '#/components/responses/Forbidden'}
        '412': {$ref: '#/components/responses/PreconditionFailed'}
        '413': {$ref: '#/components/responses/TooLarge'}
        '415': {$ref: '#/components/responses/UnsupportedMediaType'}
        '500': {$ref: '#/components/responses/NotSaved'}
        '503': {$ref: '#/components/responses/Unavailable'}
        '507': {$ref: '#/components/responses/TooManyRules'}
    patch:
      operationId: patchClient
      tags: [Rules]
      summary: Change some fields of a client's entry
      description: >-
        Creates the entry if there is none, and deletes it if no field is left. The role `support` is enough for a patch
        that only sets `limit`, `burst` and `until` under `temporary`, or removes `temporary`. The entry of a network
        always needs the role `full`.
      security: [{}, {adminToken: []}]
      parameters:
        - $ref: '#/components/parameters/If-Match'
        - $ref: '#/components/parameters/If-None-Match'
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/EntryPatch'}
          application/merge-patch+json:
            schema: {$ref: '#/components/schemas/EntryPatch'}
      responses:
        '200': {$ref: '#/components/responses/Outcome'}
        '400': {$ref: '#/components/responses/InvalidRules'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '403': {$ref: '#/components/responses/Forbidden'}
        '409': {$ref: '#/components/responses/PatchConflict'}
        '412': {$ref: '#/components/responses/PreconditionFailed'}
        '413': {$ref: '#/components/responses/TooLarge'}
        '415': {$ref: '#/components/responses/UnsupportedMediaType'}
        '500': {$ref: '#/components/responses/NotSaved'}
        '503': {$ref: '#/components/responses/Unavailable'}
        '507': {$ref: '#/components/responses/TooManyRules'}
    delete:
      operationId: deleteClient
      tags: [Rules]
      summary: Delete a client's entry
      description: |
        Afterwards, the client uses the tier that its requests name, or `default`.
      security: [{}, {adminToken: []}]
      parameters:
        - $ref: '#/components/parameters/If-Match'
        - $ref: '#/components/parameters/If-None-Match'
      responses:
        '204': {$ref: '#/components/responses/Deleted'}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '403': {$ref: '#/components/responses/Forbidden'}
        '404': {$ref: '#/components/responses/NotFound'}
        '412': {$ref: '#/components/responses/PreconditionFailed'}
        '500': {$ref: '#/components/responses/NotSaved'}
        '503': {$ref: '#/components/responses/Unavailable'}

  /v1/accounts/{account}:
    servers: [{url: 'http://127.0.0.1:7704', description: The admin port}]
    parameters:
      - name: account
        in: path
        required: true
        description: The account's name, percent-encoded.
        schema: {type: string}
    get:
      operationId: getAccount
      tags: [Rules]
      summary: Get an account's entry
      security: [{}, {adminToken: []}]
      parameters:
        - $ref: '#/components/parameters/If-None-Match'
        - $ref: '#/components/parameters/If-Match'
        - $ref: '#/components/parameters/Range'
      responses:
        '200':
          description: The active version.
          headers:
            ETag: {$ref: '#/components/headers/ETag'}
            Cache-Control: {$ref: '#/components/headers/Cache-Control'}
            Accept-Ranges: {$ref: '#/components/headers/Accept-Ranges'}
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Account'}
        '206': {$ref: '#/components/responses/PartialContent'}
        '304': {$ref: '#/components/responses/NotModified'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '403': {$ref: '#/components/responses/Forbidden'}
        '404': {$ref: '#/components/responses/NotFound'}
        '412': {$ref: '#/components/responses/ReadPreconditionFailed'}
        '416': {$ref: '#/components/responses/RangeNotSatisfiable'}
        '503': {$ref: '#/components/responses/Unavailable'}
    put:
      operationId: putAccount
      tags: [Rules]
      summary: Create or replace an account's entry
      security: [{}, {adminToken: []}]
      parameters:
        - $ref: '#/components/parameters/If-Match'
        - $ref: '#/components/parameters/If-None-Match'
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/Account'}
            example: {tier: free}
      responses:
        '200':
          description: Replaced. The body is the stored version.
          headers:
            Ringlimit-ETag: {$ref: '#/components/headers/Ringlimit-ETag'}
            Ringlimit-Warning: {$ref: '#/components/headers/Ringlimit-Warning'}
            Ringlimit-Unconfirmed: {$ref: '#/components/headers/Ringlimit-Unconfirmed'}
            Ringlimit-Unreached-Nodes: {$ref: '#/components/headers/Ringlimit-Unreached-Nodes'}
            ETag: {$ref: '#/components/headers/ETag'}
            Content-Location: {$ref: '#/components/headers/Content-Location'}
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Account'}
        '201':
          description: Created. The body is the stored version.
          headers:
            Ringlimit-ETag: {$ref: '#/components/headers/Ringlimit-ETag'}
            Ringlimit-Warning: {$ref: '#/components/headers/Ringlimit-Warning'}
            Ringlimit-Unconfirmed: {$ref: '#/components/headers/Ringlimit-Unconfirmed'}
            Ringlimit-Unreached-Nodes: {$ref: '#/components/headers/Ringlimit-Unreached-Nodes'}
            ETag: {$ref: '#/components/headers/ETag'}
            Content-Location: {$ref: '#/components/headers/Content-Location'}
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Account'}
        '400': {$ref: '#/components/responses/InvalidRules'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '403': {$ref: '#/components/responses/Forbidden'}
        '412': {$ref: '#/components/responses/PreconditionFailed'}
        '413': {$ref: '#/components/responses/TooLarge'}
        '415': {$ref: '#/components/responses/UnsupportedMediaType'}
        '500': {$ref: '#/components/responses/NotSaved'}
        '503': {$ref: '#/components/responses/Unavailable'}
        '507': {$ref: '#/components/responses/TooManyRules'}
    patch:
      operationId: patchAccount
      tags: [Rules]
      summary: Change some fields of an account's entry
      description: >-
        Creates the entry if there is none, and deletes it if no field is left. The role `support` is enough for a patch
        that only sets `limit`, `burst` and `until` under `temporary`, or removes `temporary`.
      security: [{}, {adminToken: []}]
      parameters:
        - $ref: '#/components/parameters/If-Match'
        - $ref: '#/components/parameters/If-None-Match'
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/EntryPatch'}
          application/merge-patch+json:
            schema: {$ref: '#/components/schemas/EntryPatch'}
      responses:
        '200': {$ref: '#/components/responses/Outcome'}
        '400': {$ref: '#/components/responses/InvalidRules'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '403': {$ref: '#/components/responses/Forbidden'}
        '409': {$ref: '#/components/responses/PatchConflict'}
        '412': {$ref: '#/components/responses/PreconditionFailed'}
        '413': {$ref: '#/components/responses/TooLarge'}
        '415': {$ref: '#/components/responses/UnsupportedMediaType'}
        '500': {$ref: '#/components/responses/NotSaved'}
        '503': {$ref: '#/components/responses/Unavailable'}
        '507': {$ref: '#/components/responses/TooManyRules'}
    delete:
      operationId: deleteAccount
      tags: [Rules]
      summary: Delete an account's entry
      security: [{}, {adminToken: []}]
      parameters:
        - $ref: '#/components/parameters/If-Match'
        - $ref: '#/components/parameters/If-None-Match'
      responses:
        '204': {$ref: '#/components/responses/Deleted'}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '403': {$ref: '#/components/responses/Forbidden'}
        '404': {$ref: '#/components/responses/NotFound'}
        '412': {$ref: '#/components/responses/PreconditionFailed'}
        '500': {$ref: '#/components/responses/NotSaved'}
        '503': {$ref: '#/components/responses/Unavailable'}

  /v1/domains/{domain}:
    servers: [{url: 'http://127.0.0.1:7704', description: The admin port}]
    parameters:
      - name: domain
        in: path
        required: true
        description: The name of the domain.
        schema: {type: string}
    get:
      operationId: getDomain
      tags: [Rules]
      summary: Get an Envoy domain
      security: [{}, {adminToken: []}]
      parameters:
        - $ref: '#/components/parameters/If-None-Match'
        - $ref: '#/components/parameters/If-Match'
        - $ref: '#/components/parameters/Range'
      responses:
        '200':
          description: The active version.
          headers:
            ETag: {$ref: '#/components/headers/ETag'}
            Cache-Control: {$ref: '#/components/headers/Cache-Control'}
            Accept-Ranges: {$ref: '#/components/headers/Accept-Ranges'}
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Domain'}
        '206': {$ref: '#/components/responses/PartialContent'}
        '304': {$ref: '#/components/responses/NotModified'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '403': {$ref: '#/components/responses/Forbidden'}
        '404': {$ref: '#/components/responses/NotFound'}
        '412': {$ref: '#/components/responses/ReadPreconditionFailed'}
        '416': {$ref: '#/components/responses/RangeNotSatisfiable'}
        '503': {$ref: '#/components/responses/Unavailable'}
    put:
      operationId: putDomain
      tags: [Rules]
      summary: Create or replace an Envoy domain
      security: [{}, {adminToken: []}]
      parameters:
        - $ref: '#/components/parameters/If-Match'
        - $ref: '#/components/parameters/If-None-Match'
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/Domain'}
            example: {descriptors: [{key: user, rate_limit: {unit: minute, requests_per_unit: 10}}]}
      responses:
        '200':
          description: Replaced. The body is the stored version.
          headers:
            Ringlimit-ETag: {$ref: '#/components/headers/Ringlimit-ETag'}
            Ringlimit-Warning: {$ref: '#/components/headers/Ringlimit-Warning'}
            Ringlimit-Unconfirmed: {$ref: '#/components/headers/Ringlimit-Unconfirmed'}
            Ringlimit-Unreached-Nodes: {$ref: '#/components/headers/Ringlimit-Unreached-Nodes'}
            ETag: {$ref: '#/components/headers/ETag'}
            Content-Location: {$ref: '#/components/headers/Content-Location'}
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Domain'}
        '201':
          description: Created. The body is the stored version.
          headers:
            Ringlimit-ETag: {$ref: '#/components/headers/Ringlimit-ETag'}
            Ringlimit-Warning: {$ref: '#/components/headers/Ringlimit-Warning'}
            Ringlimit-Unconfirmed: {$ref: '#/components/headers/Ringlimit-Unconfirmed'}
            Ringlimit-Unreached-Nodes: {$ref: '#/components/headers/Ringlimit-Unreached-Nodes'}
            ETag: {$ref: '#/components/headers/ETag'}
            Content-Location: {$ref: '#/components/headers/Content-Location'}
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Domain'}
        '400': {$ref: '#/components/responses/InvalidRules'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '403': {$ref: '#/components/responses/Forbidden'}
        '412': {$ref: '#/components/responses/PreconditionFailed'}
        '413': {$ref: '#/components/responses/TooLarge'}
        '415': {$ref: '#/components/responses/UnsupportedMediaType'}
        '500': {$ref: '#/components/responses/NotSaved'}
        '503': {$ref: '#/components/responses/Unavailable'}
        '507': {$ref: '#/components/responses/TooManyRules'}
    delete:
      operationId: deleteDomain
      tags: [Rules]
      summary: Delete an Envoy domain
      security: [{}, {adminToken: []}]
      parameters:
        - $ref: '#/components/parameters/If-Match'
        - $ref: '#/components/parameters/If-None-Match'
      responses:
        '204': {$ref: '#/components/responses/Deleted'}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '403': {$ref: '#/components/responses/Forbidden'}
        '404': {$ref: '#/components/responses/NotFound'}
        '412': {$ref: '#/components/responses/PreconditionFailed'}
        '500': {$ref: '#/components/responses/NotSaved'}
        '503': {$ref: '#/components/responses/Unavailable'}

  /v1/blocked:
    servers: [{url: 'http://127.0.0.1:7704', description: The admin port}]
    get:
      operationId: getBlocked
      tags: [Rules]
      summary: Get all entries of the list blocked
      security: [{}, {adminToken: []}]
      parameters:
        - name: reason
          in: query
          description: Selects the entries that have a manual ban or a published list's ban with this reason. An entry still shows its longest ban.
          schema: {type: string}
        - $ref: '#/components/parameters/If-None-Match'
        - $ref: '#/components/parameters/If-Match'
        - $ref: '#/components/parameters/Range'
      responses:
        '200':
          description: The active version.
          headers:
            ETag: {$ref: '#/components/headers/ETag'}
            Cache-Control: {$ref: '#/components/headers/Cache-Control'}
            Accept-Ranges: {$ref: '#/components/headers/Accept-Ranges'}
          content:
            application/json:
              schema:
                type: object
                required: [blocked]
                properties:
                  blocked: {$ref: '#/components/schemas/List'}
        '206': {$ref: '#/components/responses/PartialContent'}
        '304': {$ref: '#/components/responses/NotModified'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '403': {$ref: '#/components/responses/Forbidden'}
        '412': {$ref: '#/components/responses/ReadPreconditionFailed'}
        '416': {$ref: '#/components/responses/RangeNotSatisfiable'}
        '503': {$ref: '#/components/responses/Unavailable'}
    patch:
      operationId: changeBlocked
      tags: [Rules]
      summary: Block or unblock many addresses and networks, all or none
      description: Unlike `ringlimit ban --from`, this call also bans private and exempt networks, and only warns about them.
      security: [{}, {adminToken: []}]
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              properties:
                add: {description: What to block., type: array, items: {type: string}}
                remove: {description: What to unblock. The bans of other sources remain., type: array, items: {type: string}}
                until: {description: When the added entries end., type: string, format: date-time}
                reason: {description: The name of the published list whose bans to add and remove., type: string}
                replace: {description: Also unblock the other addresses with this `reason`., type: boolean}
                dry_run: {description: 'Report what would change, and change nothing.', type: boolean}
            example: {add: [192.0.2.0/24], reason: drop, replace: true}
      responses:
        '200':
          description: How many entries were affected.
          headers:
            Ringlimit-Unconfirmed: {$ref: '#/components/headers/Ringlimit-Unconfirmed'}
            Ringlimit-Unreached-Nodes: {$ref: '#/components/headers/Ringlimit-Unreached-Nodes'}
          content:
            application/json:
              schema:
                type: object
                required: [added, updated, unchanged, removed]
                properties:
                  added: {description: New entries., type: integer}
                  updated: {description: Entries with a new end or reason., type: integer}
                  unchanged: {description: Entries of `add` that stay as they were., type: integer}
                  removed: {description: Entries that no command blocks any more., type: integer}
                  still_blocked: {description: 'Entries that have lost a ban, but have another.', type: integer}
                  warnings: {description: 'The added networks that are huge, private or exempt.', type: array, items: {type: string}}
                  dry_run: {description: Nothing was changed., type: boolean}
                  examples:
                    description: In a dry run, the first ten addresses behind a count.
                    type: object
                    properties:
                      added: {type: array, items: {type: string}}
                      removed: {type: array, items: {type: string}}
                      still_blocked: {type: array, items: {type: string}}
        '400': {$ref: '#/components/responses/InvalidRules'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '403': {$ref: '#/components/responses/Forbidden'}
        '413': {$ref: '#/components/responses/TooLarge'}
        '415': {$ref: '#/components/responses/UnsupportedMediaType'}
        '500': {$ref: '#/components/responses/NotSaved'}
        '503': {$ref: '#/components/responses/Unavailable'}
        '507': {$ref: '#/components/responses/TooManyRules'}

  /v1/blocked/{entry}:
    servers: [{url: 'http://127.0.0.1:7704', description: The admin port}]
    parameters:
      - name: entry
        in: path
        required: true
        description: >-
          What the entry matches, such as `ip=192.0.2.0/24` or `client=monitoring&route=GET /status`. Inside a value,
          write `%` as `%25` and `&` as `%26`. Then percent-encode the whole string.
        schema: {type: string}
    get:
      operationId: getBlockedEntry
      tags: [Rules]
      summary: Get an entry of the list blocked
      security: [{}, {adminToken: []}]
      parameters:
        - $ref: '#/components/parameters/If-None-Match'
        - $ref: '#/components/parameters/If-Match'
        - $ref: '#/components/parameters/Range'
      responses:
        '200':
          description: The active version.
          headers:
            ETag: {$ref: '#/components/headers/ETag'}
            Cache-Control: {$ref: '#/components/headers/Cache-Control'}
            Accept-Ranges: {$ref: '#/components/headers/Accept-Ranges'}
            Content-Location: {$ref: '#/components/headers/Content-Location'}
          content:
            application/json:
              schema: {$ref: '#/components/schemas/ListEntry'}
        '206': {$ref: '#/components/responses/PartialContent'}
        '304': {$ref: '#/components/responses/NotModified'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '403': {$ref: '#/components/responses/Forbidden'}
        '404': {$ref: '#/components/responses/NotFound'}
        '412': {$ref: '#/components/responses/ReadPreconditionFailed'}
        '416': {$ref: '#/components/responses/RangeNotSatisfiable'}
        '503': {$ref: '#/components/responses/Unavailable'}
    put:
      operationId: putBlockedEntry
      tags: [Rules]
      summary: Create or replace an entry of the list blocked
      security: [{}, {adminToken: []}]
      parameters:
        - $ref: '#/components/parameters/If-Match'
        - $ref: '#/components/parameters/If-None-Match'
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/ListEntry'}
            example: {until: '2099-01-01T00:00:00Z'}
      responses:
        '200':
          description: Replaced. The body is the stored version.
          headers:
            Ringlimit-ETag: {$ref: '#/components/headers/Ringlimit-ETag'}
            Ringlimit-Warning: {$ref: '#/components/headers/Ringlimit-Warning'}
            Ringlimit-Unconfirmed: {$ref: '#/components/headers/Ringlimit-Unconfirmed'}
            Ringlimit-Unreached-Nodes: {$ref: '#/components/headers/Ringlimit-Unreached-Nodes'}
            ETag: {$ref: '#/components/headers/ETag'}
            Content-Location: {$ref: '#/components/headers/Content-Location'}
          content:
            application/json:
              schema: {$ref: '#/components/schemas/ListEntry'}
        '201':
          description: Created. The body is the stored version.
          headers:
            Ringlimit-ETag: {$ref: '#/components/headers/Ringlimit-ETag'}
            Ringlimit-Warning: {$ref: '#/components/headers/Ringlimit-Warning'}
            Ringlimit-Unconfirmed: {$ref: '#/components/headers/Ringlimit-Unconfirmed'}
            Ringlimit-Unreached-Nodes: {$ref: '#/components/headers/Ringlimit-Unreached-Nodes'}
            ETag: {$ref: '#/components/headers/ETag'}
            Content-Location: {$ref: '#/components/headers/Content-Location'}
          content:
            application/json:
              schema: {$ref: '#/components/schemas/ListEntry'}
        '400': {$ref: '#/components/responses/InvalidRules'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '403': {$ref: '#/components/responses/Forbidden'}
        '412': {$ref: '#/components/responses/PreconditionFailed'}
        '413': {$ref: '#/components/responses/TooLarge'}
        '415': {$ref: '#/components/responses/UnsupportedMediaType'}
        '500': {$ref: '#/components/responses/NotSaved'}
        '503': {$ref: '#/components/responses/Unavailable'}
        '507': {$ref: '#/components/responses/TooManyRules'}
    delete:
      operationId: deleteBlockedEntry
      tags: [Rules]
      summary: Delete an entry of the list blocked
      security: [{}, {adminToken: []}]
      parameters:
        - $ref: '#/components/parameters/If-Match'
        - $ref: '#/components/parameters/If-None-Match'
      responses:
        '204': {$ref: '#/components/responses/ListEntryDeleted'}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '403': {$ref: '#/components/responses/Forbidden'}
        '404': {$ref: '#/components/responses/NotFound'}
        '412': {$ref: '#/components/responses/PreconditionFailed'}
        '500': {$ref: '#/components/responses/NotSaved'}
        '503': {$ref: '#/components/responses/Unavailable'}

  /v1/bans:
    servers: [{url: 'http://127.0.0.1:7704', description: The admin port}]
    get:
      operationId: getBans
      tags: [Rules]
      summary: List the active bans that were made by hand or are in the rule file
      security: [{}, {adminToken: []}, {session: []}]
      parameters:
        - {name: max, in: query, description: The most bans to list., schema: {type: integer, minimum: 0, default: 100}}
      responses:
        '200':
          description: The first bans. Keys and accounts come first.
          headers:
            Cache-Control: {$ref: '#/components/headers/Cache-Control'}
          content:
            application/json:
              schema:
                type: object
                required: [bans, total, published]
                properties:
                  bans: {description: The bans., type: array, items: {$ref: '#/components/schemas/ClientBlock'}}
                  total: {description: 'The number of these bans, including those beyond `max`.', type: integer}
                  published: {description: 'The number of addresses and networks of published lists, which are left out.', type: integer}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '403': {$ref: '#/components/responses/Forbidden'}
        '503': {$ref: '#/components/responses/Unavailable'}

  /v1/preview/blocked:
    servers: [{url: 'http://127.0.0.1:7704', description: The admin port}]
    post:
      operationId: previewBan
      tags: [Rules]
      summary: Say what blocking or unblocking an entry would do
      description: Changes nothing. It is a POST so that a key stays out of URLs.
      security: [{}, {adminToken: []}, {session: []}]
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              required: [action, entry]
              properties:
                action: {description: '`block` for a PUT of the entry, or `unblock` for a DELETE.', type: string, enum: [block, unblock]}
                entry: {description: 'The name of the entry, such as `account=acme`.', type: string}
                until: {description: When the block would end., type: string, format: date-time}
            example: {action: block, entry: client=alice}
      responses:
        '200':
          description: The consequences, and the bans that are active now.
          headers:
            Cache-Control: {$ref: '#/components/headers/Cache-Control'}
          content:
            application/json:
              schema:
                type: object
                required: [possible, effects, warnings, bans]
                properties:
                  possible: {description: False if there is no ban that a DELETE would end., type: boolean}
                  effects: {description: Sentences for people., type: array, items: {type: string}}
                  warnings: {description: Signs that the change is a mistake., type: array, items: {type: string}}
                  bans:
                    description: The bans of the entry, and of a network or account that covers it.
                    type: array
                    items: {$ref: '#/components/schemas/Ban'}
        '400': {$ref: '#/components/responses/InvalidRules'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '403': {$ref: '#/components/responses/Forbidden'}
        '413': {$ref: '#/components/responses/TooLarge'}
        '415': {$ref: '#/components/responses/UnsupportedMediaType'}
        '503': {$ref: '#/components/responses/Unavailable'}

  /v1/unban:
    servers: [{url: 'http://127.0.0.1:7704', description: The admin port}]
    post:
      operationId: unban
      tags: [Rules]
      summary: End the ban of an entry, and say which bans remain
      description: >-
        Needs the same role as a DELETE of the entry. The bans of published lists remain. If there is no ban to end,
        the status is 200, unless the request has `If-Match`.
      security: [{}, {adminToken: []}, {session: []}]
      parameters:
        - $ref: '#/components/parameters/If-Match'
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              required: [entry]
              properties:
                entry: {description: 'The name of the entry, such as `account=acme`.', type: string}
                rule_file: {description: 'Also lift the rule file''s ban, which would outlast one that was made by hand.', type: boolean}
                reason: {description: Leave a ban alone that was made by hand for another reason., type: string}
                visitor:
                  description: Take an IP address for the visitor behind it, who may be counted and banned by a wider network.
                  type: boolean
            example: {entry: client=alice}
      responses:
        '200':
          description: The result.
          headers:
            Cache-Control: {$ref: '#/components/headers/Cache-Control'}
            Ringlimit-Unconfirmed: {$ref: '#/components/headers/Ringlimit-Unconfirmed'}
            Ringlimit-Unreached-Nodes: {$ref: '#/components/headers/Ringlimit-Unreached-Nodes'}
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Unbanned'}
        '400': {$ref: '#/components/responses/InvalidRules'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '403': {$ref: '#/components/responses/Forbidden'}
        '404': {$ref: '#/components/responses/NotFound'}
        '412': {$ref: '#/components/responses/PreconditionFailed'}
        '413': {$ref: '#/components/responses/TooLarge'}
        '415': {$ref: '#/components/responses/UnsupportedMediaType'}
        '500': {$ref: '#/components/responses/NotSaved'}
        '503': {$ref: '#/components/responses/Unavailable'}

  /v1/exempt:
    servers: [{url: 'http://127.0.0.1:7704', description: The admin port}]
    get:
      operationId: getExempt
      tags: [Rules]
      summary: Get all entries of the list exempt
      security: [{}, {adminToken: []}]
      parameters:
        - $ref: '#/components/parameters/If-None-Match'
        - $ref: '#/components/parameters/If-Match'
        - $ref: '#/components/parameters/Range'
      responses:
        '200':
          description: The active version.
          headers:
            ETag: {$ref: '#/components/headers/ETag'}
            Cache-Control: {$ref: '#/components/headers/Cache-Control'}
            Accept-Ranges: {$ref: '#/components/headers/Accept-Ranges'}
          content:
            application/json:
              schema:
                type: object
                required: [exempt]
                properties:
                  exempt: {$ref: '#/components/schemas/List'}
        '206': {$ref: '#/components/responses/PartialContent'}
        '304': {$ref: '#/components/responses/NotModified'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '403': {$ref: '#/components/responses/Forbidden'}
        '412': {$ref: '#/components/responses/ReadPreconditionFailed'}
        '416': {$ref: '#/components/responses/RangeNotSatisfiable'}
        '503': {$ref: '#/components/responses/Unavailable'}

  /v1/exempt/{entry}:
    servers: [{url: 'http://127.0.0.1:7704', description: The admin port}]
    parameters:
      - name: entry
        in: path
        required: true
        description: >-
          What the entry matches, such as `ip=192.0.2.0/24` or `client=monitoring&route=GET /status`. Inside a value,
          write `%` as `%25` and `&` as `%26`. Then percent-encode the whole string.
        schema: {type: string}
    get:
      operationId: getExemptEntry
      tags: [Rules]
      summary: Get an entry of the list exempt
      security: [{}, {adminToken: []}]
      parameters:
        - $ref: '#/components/parameters/If-None-Match'
        - $ref: '#/components/parameters/If-Match'
        - $ref: '#/components/parameters/Range'
      responses:
        '200':
          description: The active version.
          headers:
            ETag: {$ref: '#/components/headers/ETag'}
            Cache-Control: {$ref: '#/components/headers/Cache-Control'}
            Accept-Ranges: {$ref: '#/components/headers/Accept-Ranges'}
            Content-Location: {$ref: '#/components/headers/Content-Location'}
          content:
            application/json:
              schema: {$ref: '#/components/schemas/ListEntry'}
        '206': {$ref: '#/components/responses/PartialContent'}
        '304': {$ref: '#/components/responses/NotModified'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '403': {$ref: '#/components/responses/Forbidden'}
        '404': {$ref: '#/components/responses/NotFound'}
        '412': {$ref: '#/components/responses/ReadPreconditionFailed'}
        '416': {$ref: '#/components/responses/RangeNotSatisfiable'}
        '503': {$ref: '#/components/responses/Unavailable'}
    put:
      operationId: putExemptEntry
      tags: [Rules]
      summary: Create or replace an entry of the list exempt
      security: [{}, {adminToken: []}]
      parameters:
        - $ref: '#/components/parameters/If-Match'
        - $ref: '#/components/parameters/If-None-Match'
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/ListEntry'}
            example: {until: '2099-01-01T00:00:00Z'}
      responses:
        '200':
          description: Replaced. The body is the stored version.
          headers:
            Ringlimit-ETag: {$ref: '#/components/headers/Ringlimit-ETag'}
            Ringlimit-Warning: {$ref: '#/components/headers/Ringlimit-Warning'}
            Ringlimit-Unconfirmed: {$ref: '#/components/headers/Ringlimit-Unconfirmed'}
            Ringlimit-Unreached-Nodes: {$ref: '#/components/headers/Ringlimit-Unreached-Nodes'}
            ETag: {$ref: '#/components/headers/ETag'}
            Content-Location: {$ref: '#/components/headers/Content-Location'}
          content:
            application/json:
              schema: {$ref: '#/components/schemas/ListEntry'}
        '201':
          description: Created. The body is the stored version.
          headers:
            Ringlimit-ETag: {$ref: '#/components/headers/Ringlimit-ETag'}
            Ringlimit-Warning: {$ref: '#/components/headers/Ringlimit-Warning'}
            Ringlimit-Unconfirmed: {$ref: '#/components/headers/Ringlimit-Unconfirmed'}
            Ringlimit-Unreached-Nodes: {$ref: '#/components/headers/Ringlimit-Unreached-Nodes'}
            ETag: {$ref: '#/components/headers/ETag'}
            Content-Location: {$ref: '#/components/headers/Content-Location'}
          content:
            application/json:
              schema: {$ref: '#/components/schemas/ListEntry'}
        '400': {$ref: '#/components/responses/InvalidRules'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '403': {$ref: '#/components/responses/Forbidden'}
        '412': {$ref: '#/components/responses/PreconditionFailed'}
        '413': {$ref: '#/components/responses/TooLarge'}
        '415': {$ref: '#/components/responses/UnsupportedMediaType'}
        '500': {$ref: '#/components/responses/NotSaved'}
        '503': {$ref: '#/components/responses/Unavailable'}
        '507': {$ref: '#/components/responses/TooManyRules'}
    delete:
      operationId: deleteExemptEntry
      tags: [Rules]
      summary: Delete an entry of the list exempt
      security: [{}, {adminToken: []}]
      parameters:
        - $ref: '#/components/parameters/If-Match'
        - $ref: '#/components/parameters/If-None-Match'
      responses:
        '204': {$ref: '#/components/responses/ListEntryDeleted'}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '403': {$ref: '#/components/responses/Forbidden'}
        '404': {$ref: '#/components/responses/NotFound'}
        '412': {$ref: '#/components/responses/PreconditionFailed'}
        '500': {$ref: '#/components/responses/NotSaved'}
        '503': {$ref: '#/components/responses/Unavailable'}

  /v1/raises:
    servers: [{url: 'http://127.0.0.1:7704', description: The admin port}]
    get:
      operationId: getRaises
      tags: [Rules]
      summary: List the raises that have not ended
      security: [{}, {adminToken: []}, {session: []}]
      parameters:
        - name: max
          in: query
          description: How many raises to list at most. The default is all.
          schema: {type: integer, minimum: 0}
      responses:
        '200':
          description: The raises, sorted by their entries. Those for everyone come first.
          headers:
            Cache-Control: {$ref: '#/components/headers/Cache-Control'}
          content:
            application/json:
              schema:
                type: object
                required: [raises, total]
                properties:
                  raises: {description: The raises., type: array, items: {$ref: '#/components/schemas/Raise'}}
                  total: {description: 'The number of raises, including those beyond `max`.', type: integer}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '403': {$ref: '#/components/responses/Forbidden'}
        '503': {$ref: '#/components/responses/Unavailable'}

  /v1/raises/{entry}:
    servers: [{url: 'http://127.0.0.1:7704', description: The admin port}]
    parameters:
      - name: entry
        in: path
        required: true
        description: The customer and the rule, such as `client=alice&rule=monthly`, `account=acme&rule=monthly` or `ip=192.0.2.1&rule=login`. The rule `default/monthly` means the same as `monthly`. The entry `everyone&rule=shop:ip` raises a limit in code for all clients.
        schema: {type: string}
    get:
      operationId: getRaise
      tags: [Rules]
      summary: Get a raise
      security: [{}, {adminToken: []}, {session: []}]
      parameters:
        - $ref: '#/components/parameters/If-None-Match'
        - $ref: '#/components/parameters/If-Match'
        - $ref: '#/components/parameters/Range'
      responses:
        '200':
          description: The active version.
          headers:
            ETag: {$ref: '#/components/headers/ETag'}
            Cache-Control: {$ref: '#/components/headers/Cache-Control'}
            Content-Location: {$ref: '#/components/headers/Content-Location'}
            Accept-Ranges: {$ref: '#/components/headers/Accept-Ranges'}
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Raise'}
        '206': {$ref: '#/components/responses/PartialContent'}
        '304': {$ref: '#/components/responses/NotModified'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '403': {$ref: '#/components/responses/Forbidden'}
        '404': {$ref: '#/components/responses/NotFound'}
        '412': {$ref: '#/components/responses/ReadPreconditionFailed'}
        '416': {$ref: '#/components/responses/RangeNotSatisfiable'}
        '503': {$ref: '#/components/responses/Unavailable'}
    put:
      operationId: putRaise
      tags: [Rules]
      summary: Give a customer, or everyone, a higher limit for a while
      description: |
        Each request gets the higher of the raise and the limit that would otherwise apply. The role `support` is enough,
        but setting or ending a raise for everyone needs a token with the role `full`, or that token's support session.
        The status is 400 for a rule with `scope: global`, or if the cluster has 10,000 raises. It is also 400 for a raise
        for everyone that names a rule.
        A raise that has no effect is stored, and gets a `Ringlimit-Warning`. So does a raise of a limit in code that the
        customer has not used yet.
      security: [{}, {adminToken: []}, {session: []}]
      parameters:
        - $ref: '#/components/parameters/If-Match'
        - $ref: '#/components/parameters/If-None-Match'
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/RaiseRequest'}
            example: {limit: 2000, until: '2099-01-01T00:00:00Z'}
      responses:
        '200':
          description: Replaced. The body is the stored version.
          headers:
            Ringlimit-ETag: {$ref: '#/components/headers/Ringlimit-ETag'}
            Ringlimit-Warning: {$ref: '#/components/headers/Ringlimit-Warning'}
            Ringlimit-Unconfirmed: {$ref: '#/components/headers/Ringlimit-Unconfirmed'}
            Ringlimit-Unreached-Nodes: {$ref: '#/components/headers/Ringlimit-Unreached-Nodes'}
            ETag: {$ref: '#/components/headers/ETag'}
            Content-Location: {$ref: '#/components/headers/Content-Location'}
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Raise'}
        '201':
          description: Created. The body is the stored version.
          headers:
            Ringlimit-ETag: {$ref: '#/components/headers/Ringlimit-ETag'}
            Ringlimit-Warning: {$ref: '#/components/headers/Ringlimit-Warning'}
            Ringlimit-Unconfirmed: {$ref: '#/components/headers/Ringlimit-Unconfirmed'}
            Ringlimit-Unreached-Nodes: {$ref: '#/components/headers/Ringlimit-Unreached-Nodes'}
            ETag: {$ref: '#/components/headers/ETag'}
            Content-Location: {$ref: '#/components/headers/Content-Location'}
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Raise'}
        '400': {$ref: '#/components/responses/InvalidRules'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '403': {$ref: '#/components/responses/Forbidden'}
        '412': {$ref: '#/components/responses/PreconditionFailed'}
        '413': {$ref: '#/components/responses/TooLarge'}
        '415': {$ref: '#/components/responses/UnsupportedMediaType'}
        '500': {$ref: '#/components/responses/NotSaved'}
        '503': {$ref: '#/components/responses/Unavailable'}
        '507': {$ref: '#/components/responses/TooManyRules'}
    delete:
      operationId: deleteRaise
      tags: [Rules]
      summary: End a raise
      security: [{}, {adminToken: []}, {session: []}]
      parameters:
        - $ref: '#/components/parameters/If-Match'
        - $ref: '#/components/parameters/If-None-Match'
      responses:
        '204': {$ref: '#/components/responses/Deleted'}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '403': {$ref: '#/components/responses/Forbidden'}
        '404': {$ref: '#/components/responses/NotFound'}
        '412': {$ref: '#/components/responses/PreconditionFailed'}
        '500': {$ref: '#/components/responses/NotSaved'}
        '503': {$ref: '#/components/responses/Unavailable'}

  /v1/regions:
    servers: [{url: 'http://127.0.0.1:7704', description: The admin port}]
    get:
      operationId: getRegions
      tags: [Rules]
      summary: Get the list of regions
      security: [{}, {adminToken: []}]
      parameters:
        - $ref: '#/components/parameters/If-None-Match'
        - $ref: '#/components/parameters/If-Match'
        - $ref: '#/components/parameters/Range'
      responses:
        '200':
          description: The active version.
          headers:
            ETag: {$ref: '#/components/headers/ETag'}
            Cache-Control: {$ref: '#/components/headers/Cache-Control'}
            Accept-Ranges: {$ref: '#/components/headers/Accept-Ranges'}
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Regions'}
        '206': {$ref: '#/components/responses/PartialContent'}
        '304': {$ref: '#/components/responses/NotModified'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '403': {$ref: '#/components/responses/Forbidden'}
        '404': {$ref: '#/components/responses/NotFound'}
        '412': {$ref: '#/components/responses/ReadPreconditionFailed'}
        '416': {$ref: '#/components/responses/RangeNotSatisfiable'}
        '503': {$ref: '#/components/responses/Unavailable'}
    put:
      operationId: putRegions
      tags: [Rules]
      summary: Create or replace the list of regions
      security: [{}, {adminToken: []}]
      parameters:
        - $ref: '#/components/parameters/If-Match'
        - $ref: '#/components/parameters/If-None-Match'
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/Regions'}
            example: {eu: {weight: 1, connect: ['eu.limits.example.com:7705']}}
      responses:
        '200':
          description: Replaced. The body is the stored version.
          headers:
            Ringlimit-ETag: {$ref: '#/components/headers/Ringlimit-ETag'}
            Ringlimit-Warning: {$ref: '#/components/headers/Ringlimit-Warning'}
            Ringlimit-Unconfirmed: {$ref: '#/components/headers/Ringlimit-Unconfirmed'}
            Ringlimit-Unreached-Nodes: {$ref: '#/components/headers/Ringlimit-Unreached-Nodes'}
            ETag: {$ref: '#/components/headers/ETag'}
            Content-Location: {$ref: '#/components/headers/Content-Location'}
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Regions'}
        '201':
          description: Created. The body is the stored version.
          headers:
            Ringlimit-ETag: {$ref: '#/components/headers/Ringlimit-ETag'}
            Ringlimit-Warning: {$ref: '#/components/headers/Ringlimit-Warning'}
            Ringlimit-Unconfirmed: {$ref: '#/components/headers/Ringlimit-Unconfirmed'}
            Ringlimit-Unreached-Nodes: {$ref: '#/components/headers/Ringlimit-Unreached-Nodes'}
            ETag: {$ref: '#/components/headers/ETag'}
            Content-Location: {$ref: '#/components/headers/Content-Location'}
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Regions'}
        '400': {$ref: '#/components/responses/InvalidRules'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '403': {$ref: '#/components/responses/Forbidden'}
        '412': {$ref: '#/components/responses/PreconditionFailed'}
        '413': {$ref: '#/components/responses/TooLarge'}
        '415': {$ref: '#/components/responses/UnsupportedMediaType'}
        '500': {$ref: '#/components/responses/NotSaved'}
        '503': {$ref: '#/components/responses/Unavailable'}
        '507': {$ref: '#/components/responses/TooManyRules'}
    delete:
      operationId: deleteRegions
      tags: [Rules]
      summary: Delete the list of regions
      security: [{}, {adminToken: []}]
      parameters:
        - $ref: '#/components/parameters/If-Match'
        - $ref: '#/components/parameters/If-None-Match'
      responses:
        '204': {$ref: '#/components/responses/Deleted'}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '403': {$ref: '#/components/responses/Forbidden'}
        '404': {$ref: '#/components/responses/NotFound'}
        '412': {$ref: '#/components/responses/PreconditionFailed'}
        '500': {$ref: '#/components/responses/NotSaved'}
        '503': {$ref: '#/components/responses/Unavailable'}

  /v1/apply:
    servers: [{url: 'http://127.0.0.1:7704', description: The admin port}]
    post:
      operationId: applyRules
      tags: [Rules]
      summary: Write all items of a rule file, or none
      description: |
        Writes the items that differ from the active rules, in one change. It deletes nothing, shortens no ban, and skips
        expired entries. If the node refuses an item, nothing changes. The token needs the role `full`.
      security: [{}, {adminToken: []}]
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/RuleFile'}
      responses:
        '200':
          description: What was written.
          headers:
            Cache-Control: {$ref: '#/components/headers/Cache-Control'}
            Ringlimit-Unconfirmed: {$ref: '#/components/headers/Ringlimit-Unconfirmed'}
            Ringlimit-Unreached-Nodes: {$ref: '#/components/headers/Ringlimit-Unreached-Nodes'}
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Applied'}
        '400': {$ref: '#/components/responses/InvalidRules'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '403': {$ref: '#/components/responses/Forbidden'}
        '413': {$ref: '#/components/responses/TooLarge'}
        '415': {$ref: '#/components/responses/UnsupportedMediaType'}
        '500': {$ref: '#/components/responses/NotSaved'}
        '503': {$ref: '#/components/responses/Unavailable'}
        '507': {$ref: '#/components/responses/TooManyRules'}

  /v1/dry-run/apply:
    servers: [{url: 'http://127.0.0.1:7704', description: The admin port}]
    post:
      operationId: tryRules
      tags: [Rules]
      summary: Try a rule file without changing anything
      description: Checks a file like `POST /v1/apply`, but not whether the cluster has room for it. The token needs only the role `read`.
      security: [{}, {adminToken: []}]
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/RuleFile'}
      responses:
        '200':
          description: What would be written.
          headers:
            Cache-Control: {$ref: '#/components/headers/Cache-Control'}
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Applied'}
        '400': {$ref: '#/components/responses/InvalidRules'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '403': {$ref: '#/components/responses/Forbidden'}
        '413': {$ref: '#/components/responses/TooLarge'}
        '415': {$ref: '#/components/responses/UnsupportedMediaType'}
        '503': {$ref: '#/components/responses/Unavailable'}
        '507': {$ref: '#/components/responses/TooManyRules'}

  /v1/diff:
    servers: [{url: 'http://127.0.0.1:7704', description: The admin port}]
    post:
      operationId: diffRules
      tags: [Rules]
      summary: Compare a rule file with the active rules
      description: Changes nothing. The token needs the role `read`.
      security: [{}, {adminToken: []}]
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/RuleFile'}
      responses:
        '200':
          description: The changes from the active rules to the file. A hidden key is named only if the file has that key.
          headers:
            Cache-Control: {$ref: '#/components/headers/Cache-Control'}
          content:
            application/json:
              schema:
                type: object
                required: [changes]
                properties:
                  changes:
                    description: One item for each difference.
                    type: array
                    items:
                      type: object
                      required: [entity]
                      properties:
                        entity: {description: 'What differs, such as `tier/free`.', type: string}
                        rule: {description: The name of the rule that differs., type: string}
                        field: {description: The field that differs., type: string}
                        from: {description: The active value as JSON. It is absent if only the file has a value., type: string}
                        to: {description: The file's value as JSON. It is absent if the file has none., type: string}
        '400': {$ref: '#/components/responses/InvalidRules'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '403': {$ref: '#/components/responses/Forbidden'}
        '413': {$ref: '#/components/responses/TooLarge'}
        '415': {$ref: '#/components/responses/UnsupportedMediaType'}
        '503': {$ref: '#/components/responses/Unavailable'}

  /v1/explain:
    servers: [{url: 'http://127.0.0.1:7704', description: The admin port}]
    post:
      operationId: explainRules
      tags: [Rules]
      summary: Say which rules apply to a request, and why
      description: >-
        Counts nothing. It is a POST so that a key stays out of URLs. With `domain` and `descriptors`, it explains one of
        Envoy's calls, and ignores the other fields. The token needs the role `read`.
      security: [{}, {adminToken: []}]
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/ExplainRequest'}
            example: {key: alice, route: POST /v1/charges}
      responses:
        '200':
          description: The explanation. For a domain it has only `descriptors`.
          headers:
            Cache-Control: {$ref: '#/components/headers/Cache-Control'}
          content:
            application/json:
              schema:
                type: object
                properties:
                  tier: {description: The tier of the request., type: string}
                  client: {description: The key or network of the client's entry., type: string}
                  account: {description: The account of the request., type: string}
                  account_tier: {description: The tier of the rules that count by account., type: string}
                  rules: {description: All rules that were considered., type: array, items: {$ref: '#/components/schemas/RuleExplanation'}}
                  descriptors:
                    description: One result for each descriptor.
                    type: array
                    items:
                      type: object
                      required: [descriptor, entry, outcome]
                      properties:
                        descriptor: {description: The descriptor as it was sent., type: string}
                        entry: {description: The last entry of the domain that it has reached., type: string}
                        rate_limit: {$ref: '#/components/schemas/DescriptorLimit'}
                        outcome: {description: 'Why a limit does or does not apply, as text for people.', type: string}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '403': {$ref: '#/components/responses/Forbidden'}
        '413': {$ref: '#/components/responses/TooLarge'}
        '415': {$ref: '#/components/responses/UnsupportedMediaType'}
        '503': {$ref: '#/components/responses/Unavailable'}

  /v1/dry-run/{resource}:
    description: A dry run takes the headers and the body of the real change, needs the same role, and gets the same errors.
    servers: [{url: 'http://127.0.0.1:7704', description: The admin port}]
    parameters:
      - name: resource
        in: path
        required: true
        description: The resource's path after `/v1/`, such as `accounts/acme`. Its slash may be percent-encoded.
        schema: {type: string}
    put:
      operationId: tryPut
      tags: [Rules]
      summary: Try a PUT without changing anything
      security: [{}, {adminToken: []}]
      requestBody:
        required: true
        content:
          application/json:
            schema: {type: object}
      responses:
        '200': {$ref: '#/components/responses/Outcome'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '403': {$ref: '#/components/responses/Forbidden'}
    patch:
      operationId: tryPatch
      tags: [Rules]
      summary: Try a PATCH without changing anything
      security: [{}, {adminToken: []}]
      requestBody:
        required: true
        content:
          application/json:
            schema: {type: object}
      responses:
        '200': {$ref: '#/components/responses/Outcome'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '403': {$ref: '#/components/responses/Forbidden'}
    delete:
      operationId: tryDelete
      tags: [Rules]
      summary: Try a DELETE without changing anything
      security: [{}, {adminToken: []}]
      responses:
        '200': {$ref: '#/components/responses/Outcome'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '403': {$ref: '#/components/responses/Forbidden'}

  /v1/keys/{key}:
    servers: [{url: 'http://127.0.0.1:7704', description: The admin port}]
    parameters:
      - name: key
        in: path
        required: true
        description: The client's key, percent-encoded. It is empty for a whole account.
        schema: {type: string}
    get:
      operationId: locateKey
      tags: [Cluster]
      summary: Get a client's usage and the owner of its counter
      description: |
        Returns the decision that a check with cost 1 would get, and counts nothing. An unknown query parameter is an
        error. Only `attribute` may be repeated.
      security: [{}, {adminToken: []}]
      parameters:
        - name: route
          in: query
          description: The route, as in a check.
          schema: {type: string}
        - name: tier
          in: query
          description: The tier, as in a check.
          schema: {type: string}
        - name: ip
          in: query
          description: The client's IP address, as in a check.
          schema: {type: string}
        - name: attribute
          in: query
          description: An attribute of the client, written like `org=acme`. Repeat the parameter for each attribute.
          schema: {type: array, items: {type: string}}
        - name: limit
          in: query
          description: The caller's own limit as JSON, as in a check.
          schema: {type: string}
        - name: literal
          in: query
          description: Takes the key exactly as written. Without it, a key that looks like a broken IP address is an error.
          schema: {type: boolean}
      responses:
        '200':
          description: The location of the counter, and the decision.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Location'}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '403': {$ref: '#/components/responses/Forbidden'}
        '503': {$ref: '#/components/responses/Unavailable'}

  /v1/descriptors:
    servers: [{url: 'http://127.0.0.1:7704', description: The admin port}]
    get:
      operationId: locateDescriptor
      tags: [Cluster]
      summary: Get the usage of an Envoy descriptor and the owner of its counter
      description: |
        Responds like `/v1/keys/{key}`, with the descriptor as `key`, and counts nothing.
      security: [{}, {adminToken: []}]
      parameters:
        - name: domain
          in: query
          required: true
          description: The Envoy domain.
          schema: {type: string}
        - name: descriptor
          in: query
          required: true
          description: The descriptor, written like `plan=free,user=ann`.
          schema: {type: string}
      responses:
        '200':
          description: The location of the counter, and the decision.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Location'}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '403': {$ref: '#/components/responses/Forbidden'}
        '503': {$ref: '#/components/responses/Unavailable'}

  /v1/status:
    servers: [{url: 'http://127.0.0.1:7704', description: The admin port}]
    get:
      operationId: getStatus
      tags: [Cluster]
      summary: Get the status of the cluster
      description: |
        The node collects a report from every member.
      security: [{}, {adminToken: []}, {session: []}]
      responses:
        '200':
          description: The status.
          headers:
            Cache-Control: {$ref: '#/components/headers/Cache-Control'}
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Status'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '403': {$ref: '#/components/responses/Forbidden'}
        '503': {$ref: '#/components/responses/Unavailable'}

  /v1/top:
    servers: [{url: 'http://127.0.0.1:7704', description: The admin port}]
    get:
      operationId: getTop
      tags: [Cluster]
      summary: List the clients that are denied most or are near a limit
      security: [{}, {adminToken: []}]
      responses:
        '200':
          description: The counts of the last minute, for the whole cluster.
          headers:
            Cache-Control: {$ref: '#/components/headers/Cache-Control'}
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Top'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '403': {$ref: '#/components/responses/Forbidden'}
        '503': {$ref: '#/components/responses/Unavailable'}

  /v1/history:
    servers: [{url: 'http://127.0.0.1:7704', description: The admin port}]
    get:
      operationId: getHistory
      tags: [Cluster]
      summary: List the latest rule changes and resets
      security: [{}, {adminToken: []}]
      responses:
        '200':
          description: The changes.
          headers:
            Cache-Control: {$ref: '#/components/headers/Cache-Control'}
          content:
            application/json:
              schema: {$ref: '#/components/schemas/History'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '403': {$ref: '#/components/responses/Forbidden'}
        '503': {$ref: '#/components/responses/Unavailable'}

  /v1/members:
    servers: [{url: 'http://127.0.0.1:7704', description: The admin port}]
    get:
      operationId: getMembers
      tags: [Cluster]
      summary: List the members of the cluster
      security: [{}, {adminToken: []}]
      responses:
        '200':
          description: The members that this node knows. The list is empty while the node starts.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Members'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '403': {$ref: '#/components/responses/Forbidden'}

  /v1/ring:
    servers: [{url: 'http://127.0.0.1:7704', description: The admin port}]
    get:
      operationId: getRing
      tags: [Cluster]
      summary: Get the owner of each ring partition
      description: |
        Counters have finished moving when every node has the same `fingerprint` and reports 0 for `incoming` and
        `outgoing`.
      security: [{}, {adminToken: []}]
      responses:
        '200':
          description: The ring as this node sees it.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Ring'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '403': {$ref: '#/components/responses/Forbidden'}
        '503': {$ref: '#/components/responses/Unavailable'}

  /v1/confirm:
    servers: [{url: 'http://127.0.0.1:7704', description: The admin port}]
    post:
      operationId: confirmRules
      tags: [Rules]
      summary: Wait until the members have stored the rules
      description: |
        Changes nothing. Call it after a change that was not confirmed.
      security: [{}, {adminToken: []}]
      responses:
        '204':
          description: All members have stored this node's rules, unless the headers say otherwise.
          headers:
            Ringlimit-Unconfirmed: {$ref: '#/components/headers/Ringlimit-Unconfirmed'}
            Ringlimit-Unreached-Nodes: {$ref: '#/components/headers/Ringlimit-Unreached-Nodes'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '403': {$ref: '#/components/responses/Forbidden'}
        '503': {$ref: '#/components/responses/Unavailable'}

  /v1/begin:
    servers: [{url: 'http://127.0.0.1:7704', description: The admin port}]
    post:
      operationId: begin
      tags: [Cluster]
      summary: Start serving without a quorum
      description: |
        Tells a waiting node to serve without the missing nodes. Counts that only the missing nodes had are lost. Call
        it on one node only, and only if the missing nodes are down. The call takes up to 30 seconds.

        During a split wait, the call ends the wait on all nodes that this node reaches.
      security: [{}, {adminToken: []}]
      responses:
        '200':
          description: The node is serving.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Begun'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '403': {$ref: '#/components/responses/Forbidden'}
        '409':
          description: The node cannot start a cluster, for example because a member is already serving.
          headers:
            Cache-Control: {$ref: '#/components/headers/Cache-Control'}
          content:
            application/problem+json:
              schema: {$ref: '#/components/schemas/Problem'}
        '503':
          description: The node is starting or stopping, or did not start serving within 30 seconds.
          headers:
            Cache-Control: {$ref: '#/components/headers/Cache-Control'}
          content:
            application/problem+json:
              schema: {$ref: '#/components/schemas/Problem'}

  /v1/backup:
    servers: [{url: 'http://127.0.0.1:7704', description: The admin port}]
    get:
      operationId: getBackup
      tags: [Cluster]
      summary: Back up the rules, bans and counters
      description: |
        A node without an admin token refuses. The backup fails if counters may be missing. A late failure leaves a file
        that cannot be restored.
      security: [{adminToken: []}]
      parameters:
        - {name: partial, in: query, description: 'If counters may be missing, mark the backup as partial instead of failing.', schema: {type: boolean}}
      responses:
        '200':
          description: The backup.
          headers:
            Cache-Control: {$ref: '#/components/headers/Cache-Control'}
          content:
            application/octet-stream:
              schema: {type: string, format: binary}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '403': {$ref: '#/components/responses/Forbidden'}
        '503': {$ref: '#/components/responses/Unavailable'}

  /v1/restore:
    servers: [{url: 'http://127.0.0.1:7704', description: The admin port}]
    post:
      operationId: restoreBackup
      tags: [Cluster]
      summary: Merge a backup into the cluster
      description: >-
        The node waits up to 90 seconds for every member to store the rules, and otherwise fails with 503. After a 503,
        a part may be restored, and it is safe to retry.
      security: [{adminToken: []}]
      parameters:
        - name: rules
          in: query
          description: By default, only the first restore of a backup writes its rules. `replace` always does, and `keep` never does.
          schema: {type: string, enum: [replace, keep]}
      requestBody:
        required: true
        content:
          application/octet-stream:
            schema: {type: string, format: binary}
      responses:
        '200':
          description: The backup is restored.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Restored'}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '403': {$ref: '#/components/responses/Forbidden'}
        '409':
          description: The backup does not fit the cluster's settings, rules or version.
          headers:
            Cache-Control: {$ref: '#/components/headers/Cache-Control'}
          content:
            application/problem+json:
              schema: {$ref: '#/components/schemas/Problem'}
        '503': {$ref: '#/components/responses/Unavailable'}

  /v1/dry-run/restore:
    servers: [{url: 'http://127.0.0.1:7704', description: The admin port}]
    post:
      operationId: previewRestore
      tags: [Cluster]
      summary: Show what a restore would do
      description: Makes the checks of a restore, and changes nothing.
      security: [{adminToken: []}]
      parameters:
        - name: rules
          in: query
          description: By default, only the first restore of a backup writes its rules. `replace` always does, and `keep` never does.
          schema: {type: string, enum: [replace, keep]}
      requestBody:
        required: true
        content:
          application/octet-stream:
            schema: {type: string, format: binary}
      responses:
        '200':
          description: The backup can be restored.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Restored'}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '403': {$ref: '#/components/responses/Forbidden'}
        '409':
          description: The backup does not fit the cluster's settings, rules or version.
          headers:
            Cache-Control: {$ref: '#/components/headers/Cache-Control'}
          content:
            application/problem+json:
              schema: {$ref: '#/components/schemas/Problem'}
        '503': {$ref: '#/components/responses/Unavailable'}

  /v1/lookup:
    servers: [{url: 'http://127.0.0.1:7704', description: The admin port}]
    post:
      operationId: lookUpClient
      tags: [Dashboard]
      summary: Get a client's tier, usage and blocks
      description: |
        Changes and charges nothing. It is a POST so that the key stays out of URLs. If the key may be counted under
        several names, each limit shows the counter with the least left. With `search` or `subject`, it reads all counters
        if the account has a quota for each model or other attribute.
      security: [{}, {adminToken: []}, {session: []}]
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/LookupRequest'}
            example: {key: alice}
      responses:
        '200':
          description: The client.
          headers:
            Cache-Control: {$ref: '#/components/headers/Cache-Control'}
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Lookup'}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '403': {$ref: '#/components/responses/Forbidden'}
        '413': {$ref: '#/components/responses/TooLarge'}
        '415': {$ref: '#/components/responses/UnsupportedMediaType'}
        '503': {$ref: '#/components/responses/Unavailable'}

  /v1/lookup/reset:
    servers: [{url: 'http://127.0.0.1:7704', description: The admin port}]
    post:
      operationId: resetCustomer
      tags: [Dashboard]
      summary: Reset a customer's limits, or preview that
      description: Needs the role support. Resetting a key leaves its account's limits alone, unless `rule` names one.
      security: [{}, {adminToken: []}, {session: []}]
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/CustomerReset'}
            example: {subject: {kind: account, name: acme}, dry_run: true}
      responses:
        '200':
          description: The limits that were reset, or would be.
          headers:
            Cache-Control: {$ref: '#/components/headers/Cache-Control'}
          content:
            application/json:
              schema: {$ref: '#/components/schemas/CustomerResetReport'}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '403': {$ref: '#/components/responses/Forbidden'}
        '413': {$ref: '#/components/responses/TooLarge'}
        '415': {$ref: '#/components/responses/UnsupportedMediaType'}
        '503': {$ref: '#/components/responses/Unavailable'}

  /v1/usage/all:
    servers: [{url: 'http://127.0.0.1:7704', description: The admin port}]
    get:
      operationId: listUsage
      tags: [Cluster]
      summary: Stream every counter of the cluster
      description: >-
        Needs the role `read`. If the node has tokens, local callers need a token too. The list is complete only if the
        last line has `done` and no `partial`.
      security: [{}, {adminToken: []}]
      parameters:
        - {name: tier, in: query, description: Only rules of this tier., schema: {type: string}}
        - {name: rule, in: query, description: Only this rule., schema: {type: string}}
        - {name: above, in: query, description: The least used share., schema: {type: number, minimum: 0, maximum: 1}}
        - {name: blocked, in: query, description: Only clients that are denied now., schema: {type: boolean}}
        - {name: partial, in: query, description: 'If counters may be missing, list the others instead of failing.', schema: {type: boolean}}
        - name: previous
          in: query
          description: List the totals of the previous calendar period instead of the counters. Does not work with `above` or `blocked`.
          schema: {type: boolean}
      responses:
        '200':
          description: JSON lines.
          headers:
            Cache-Control: {$ref: '#/components/headers/Cache-Control'}
          content:
            application/jsonl:
              schema: {type: array, items: {$ref: '#/components/schemas/UsageLine'}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '403': {$ref: '#/components/responses/Forbidden'}
        '503': {$ref: '#/components/responses/Unavailable'}
    post:
      operationId: listTotalsOfCustomer
      tags: [Cluster]
      summary: Stream one customer's totals of the previous period
      description: Like the GET with `previous=true`. A key also gets the totals that it shares with its account.
      security: [{}, {adminToken: []}]
      parameters:
        - {name: previous, in: query, required: true, description: Must be true., schema: {type: boolean}}
        - {name: tier, in: query, description: Only rules of this tier., schema: {type: string}}
        - {name: rule, in: query, description: Only this rule., schema: {type: string}}
        - {name: partial, in: query, description: 'If counters may be missing, list the others instead of failing.', schema: {type: boolean}}
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              properties:
                key: {type: string, description: 'A key, its hash, or an IP address.'}
                account: {type: string}
            example: {account: acme}
      responses:
        '200':
          description: JSON lines.
          headers:
            Cache-Control: {$ref: '#/components/headers/Cache-Control'}
          content:
            application/jsonl:
              schema: {type: array, items: {$ref: '#/components/schemas/UsageLine'}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '403': {$ref: '#/components/responses/Forbidden'}
        '503': {$ref: '#/components/responses/Unavailable'}

  /v1/session:
    servers: [{url: 'http://127.0.0.1:7704', description: The admin port}]
    get:
      operationId: getSession
      tags: [Dashboard]
      summary: Get the caller's name and role
      security: [{}, {adminToken: []}, {session: []}]
      responses:
        '200':
          description: The caller.
          headers:
            Cache-Control: {$ref: '#/components/headers/Cache-Control'}
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Session'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '403': {$ref: '#/components/responses/Forbidden'}
    post:
      operationId: createSession
      tags: [Dashboard]
      summary: Exchange an admin token for a session
      description: |
        A session can use only the operations of the dashboard. It is valid on every node that has the token, and ends
        when the token is removed.
      security: [{adminToken: []}]
      responses:
        '200':
          description: The session.
          headers:
            Cache-Control: {$ref: '#/components/headers/Cache-Control'}
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Session'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '403': {$ref: '#/components/responses/Forbidden'}

  /:
    servers: [{url: 'http://127.0.0.1:7704', description: The admin port}]
    get:
      operationId: getDashboard
      tags: [Dashboard]
      summary: Get the dashboard
      security: []
      responses:
        '200':
          description: The page.
          headers:
            Cache-Control: {$ref: '#/components/headers/Cache-Control'}
            Content-Security-Policy: {$ref: '#/components/headers/Content-Security-Policy'}
            X-Content-Type-Options: {$ref: '#/components/headers/X-Content-Type-Options'}
            Accept-Ranges: {$ref: '#/components/headers/Accept-Ranges'}
          content:
            text/html: {}

  /{file}:
    servers: [{url: 'http://127.0.0.1:7704', description: The admin port}]
    parameters:
      - name: file
        in: path
        required: true
        description: The name of a script or style sheet.
        schema: {type: string, example: dashboard.js}
    get:
      operationId: getDashboardFile
      tags: [Dashboard]
      summary: Get a file of the dashboard
      security: []
      responses:
        '200':
          description: The file.
          headers:
            Cache-Control: {$ref: '#/components/headers/Cache-Control'}
            Content-Security-Policy: {$ref: '#/components/headers/Content-Security-Policy'}
            X-Content-Type-Options: {$ref: '#/components/headers/X-Content-Type-Options'}
            Accept-Ranges: {$ref: '#/components/headers/Accept-Ranges'}
          content:
            text/*: {}
        '301':
          description: The path `/index.html` redirects to `/`.
          headers:
            Cache-Control: {$ref: '#/components/headers/Cache-Control'}
            Content-Security-Policy: {$ref: '#/components/headers/Content-Security-Policy'}
            X-Content-Type-Options: {$ref: '#/components/headers/X-Content-Type-Options'}
            Location: {$ref: '#/components/headers/Location'}
        '404': {$ref: '#/components/responses/NotFound'}

  /metrics:
    servers: [{url: 'http://127.0.0.1:7704', description: The admin port}]
    get:
      operationId: getMetrics
      tags: [Diagnostics]
      summary: Get Prometheus metrics
      description: |
        Needs no token, except on a loopback port when `Host` is not a local name. The endpoint accepts any method.
      x-any-method: true
      security: [{}, {adminToken: []}]
      responses:
        '200':
          description: The metrics of this node.
          content:
            text/plain: {}
            application/vnd.google.protobuf: {}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '403': {$ref: '#/components/responses/Forbidden'}

  /debug/pprof/:
    servers: [{url: 'http://127.0.0.1:7704', description: The admin port}]
    get:
      operationId: listProfiles
      tags: [Diagnostics]
      summary: List the Go profiles
      security: [{}, {adminToken: []}]
      responses:
        '200':
          description: One profile on each line.
          content:
            text/plain: {}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '403': {$ref: '#/components/responses/Forbidden'}

  /debug/pprof/profile:
    servers: [{url: 'http://127.0.0.1:7704', description: The admin port}]
    get:
      operationId: getCPUProfile
      tags: [Diagnostics]
      summary: Record a CPU profile
      security: [{}, {adminToken: []}]
      parameters:
        - name: seconds
          in: query
          description: How long to record.
          schema: {type: integer, minimum: 1, maximum: 300, default: 30}
      responses:
        '200':
          description: The profile, for `go tool pprof`.
          content:
            application/octet-stream: {}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '403': {$ref: '#/components/responses/Forbidden'}
        '409':
          description: Another CPU profile is being recorded.
          headers:
            Cache-Control: {$ref: '#/components/headers/Cache-Control'}
          content:
            application/problem+json:
              schema: {$ref: '#/components/schemas/Problem'}

  /debug/pprof/{name}:
    servers: [{url: 'http://127.0.0.1:7704', description: The admin port}]
    parameters:
      - name: name
        in: path
        required: true
        description: The name of the profile.
        schema: {type: string, example: heap}
    get:
      operationId: getProfile
      tags: [Diagnostics]
      summary: Get a Go profile
      security: [{}, {adminToken: []}]
      parameters:
        - name: debug
          in: query
          description: 0 returns the binary format, and 1 or 2 returns text.
          schema: {type: integer, minimum: 0, maximum: 2, default: 0}
      responses:
        '200':
          description: The profile.
          content:
            application/octet-stream: {}
            text/plain: {}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '403': {$ref: '#/components/responses/Forbidden'}
        '404': {$ref: '#/components/responses/NotFound'}

components:
  securitySchemes:
    token:
      type: apiKey
      in: header
      name: Ringlimit-Token
      description: A token from the node's `token_file`.
    bearerToken:
      type: http
      scheme: bearer
      description: A token from the node's `token_file`.
    adminToken:
      type: http
      scheme: bearer
      description: >-
        A token from the node's `admin_token_file`. Its role must allow the operation; see docs/reference/security.md.
        If a proxy needs the header `Authorization`, send the token or session in `Ringlimit-Token` instead.
    session:
      type: http
      scheme: bearer
      description: A session from `POST /v1/session`.

  parameters:
    X-API-Key:
      name: X-API-Key
      in: header
      description: The client's key. Without it, the client is identified by its IP address.
      schema: {type: string}
    X-Forwarded-For:
      name: X-Forwarded-For
      in: header
      description: >-
        The client's IP address. It is used only if the caller is a trusted proxy. The settings `identity.proxy_count` and
        `identity.client_ip_header` select another entry or another header.
      schema: {type: string}
    X-Forwarded-Method:
      name: X-Forwarded-Method
      in: header
      description: The method of the client's request. Send it together with `X-Forwarded-Uri`.
      schema: {type: string}
    X-Forwarded-Uri:
      name: X-Forwarded-Uri
      in: header
      description: The URI of the client's request.
      schema: {type: string}
    X-Original-Method:
      name: X-Original-Method
      in: header
      description: An alternative to `X-Forwarded-Method`. If the two pairs of headers disagree, the status is 400.
      schema: {type: string}
    X-Original-URI:
      name: X-Original-URI
      in: header
      description: An alternative to `X-Forwarded-Uri`.
      schema: {type: string}
    If-Match:
      name: If-Match
      in: header
      description: Continue only if the current ETag is one of these. Include the quotes. Weak tags never match.
      schema: {type: string}
    If-None-Match:
      name: If-None-Match
      in: header
      description: >-
        Continue only if the current ETag is none of these. With `*`, a `PUT` creates but never replaces. A ban that has
        ended counts as absent.
      schema: {type: string}
    Range:
      name: Range
      in: header
      description: Asks for part of the body, as RFC 9110 describes.
      schema: {type: string}

  headers:
    Ringlimit-Overloaded:
      description: The node was too busy to decide the request, or some checks of the batch. Do not fail open.
      schema: {type: integer, enum: [1]}
    RateLimit:
      description: What remains of each limit, as in draft-ietf-httpapi-ratelimit-headers-12.
      schema: {type: string, example: '"global";a=99;w=60;r=99;t=60'}
    RateLimit-Policy:
      description: The quota and window of each limit, as in the same draft.
      schema: {type: string, example: '"global";q=100;w=60'}
    RateLimit-Limit:
      description: The size of the most restrictive limit.
      schema: {type: integer, format: int64}
    RateLimit-Remaining:
      description: What remains of the most restrictive limit.
      schema: {type: integer, format: int64}
    RateLimit-Reset:
      description: Seconds until the full quota is available. In a denial, seconds until a retry can succeed.
      schema: {type: integer, format: int64}
    X-RateLimit-Limit:
      description: The same as `RateLimit-Limit`.
      schema: {type: integer, format: int64}
    X-RateLimit-Remaining:
      description: The same as `RateLimit-Remaining`.
      schema: {type: integer, format: int64}
    X-RateLimit-Reset:
      description: The same moment as `RateLimit-Reset`, in Unix time.
      schema: {type: integer, format: int64}
    Retry-After:
      description: Seconds to wait, including jitter. Absent if waiting cannot help.
      schema: {type: integer, minimum: 1}
    X-Should-Retry:
      description: >-
        Tells the OpenAI and Anthropic SDKs not to retry. Present if the node has the setting `max_retry_wait`, and the
        wait is longer than that setting or waiting cannot help.
      schema: {type: string, enum: ['false']}
    Ringlimit-Hold:
      description: The ID for `/v1/settle` and `/v1/renew`. Present if `?hold` was given and something is held.
      schema: {type: string}
    ETag:
      description: >-
        Identifies this version of the rules. The response to a `PUT` has this header only if the request body was
        identical to the stored version.
      schema: {type: string}
    Ringlimit-ETag:
      description: The ETag of the version that the `PUT` stored.
      schema: {type: string}
    Ringlimit-Warning:
      description: A consequence of the change that may be unintended, as a JSON string. There is one header for each.
      schema: {type: string}
    Ringlimit-Unconfirmed:
      description: Present if the cluster has other nodes, but none has stored the change. It may be lost if this node fails.
      schema: {type: boolean, enum: [true]}
    Ringlimit-Unreached-Nodes:
      description: >-
        The members that did not store the change in time, percent-encoded and separated by commas. Nodes that were
        declared dead are not listed.
      schema: {type: string, example: 'node-2, node-3'}
    Content-Location:
      description: The path of the resource in the body.
      schema: {type: string}
    Ringlimit-Admin-Level:
      description: A number that grows with each release that adds routes to the admin API. Version 0.9.0 does not send it.
      schema: {type: integer, minimum: 1}
    Ringlimit-Ipv6-Prefix:
      description: How many leading bits of an IPv6 address identify a client on this node.
      schema: {type: integer, minimum: 1, maximum: 128}
    Ringlimit-Ignore-Path-Case:
      description: Present if the node ignores the case of paths when it matches routes.
      schema: {type: string, enum: ['true']}
    WWW-Authenticate:
      description: The `Bearer` challenge.
      schema: {type: string}
    Cache-Control:
      description: Forbids caching, or requires caches to revalidate.
      schema: {type: string, enum: [no-store, no-cache]}
    Accept:
      description: The media type that the body must have.
      schema: {type: string, enum: [application/json]}
    Accept-Ranges:
      description: The resource supports range requests.
      schema: {type: string, enum: [bytes]}
    Content-Range:
      description: The range that was sent, and the size of the whole body.
      schema: {type: string}
    Location:
      description: The target of the redirect.
      schema: {type: string}
    Content-Security-Policy:
      description: Restricts the page to its own files.
      schema: {type: string}
    X-Content-Type-Options:
      description: Tells browsers not to guess the media type.
      schema: {type: string, enum: [nosniff]}

  responses:
    Authorized:
      description: The request is allowed. The rate limit headers are absent if no rule applies.
      headers:
        RateLimit: {$ref: '#/components/headers/RateLimit'}
        RateLimit-Policy: {$ref: '#/components/headers/RateLimit-Policy'}
        RateLimit-Limit: {$ref: '#/components/headers/RateLimit-Limit'}
        RateLimit-Remaining: {$ref: '#/components/headers/RateLimit-Remaining'}
        RateLimit-Reset: {$ref: '#/components/headers/RateLimit-Reset'}
        X-RateLimit-Limit: {$ref: '#/components/headers/X-RateLimit-Limit'}
        X-RateLimit-Remaining: {$ref: '#/components/headers/X-RateLimit-Remaining'}
        X-RateLimit-Reset: {$ref: '#/components/headers/X-RateLimit-Reset'}
        Ringlimit-Hold: {$ref: '#/components/headers/Ringlimit-Hold'}
    Denied:
      description: A limit denied the request, the request does not identify a client, or the node is overloaded.
      headers:
        Ringlimit-Overloaded: {$ref: '#/components/headers/Ringlimit-Overloaded'}
        Cache-Control: {$ref: '#/components/headers/Cache-Control'}
        Retry-After: {$ref: '#/components/headers/Retry-After'}
        X-Should-Retry: {$ref: '#/components/headers/X-Should-Retry'}
        RateLimit: {$ref: '#/components/headers/RateLimit'}
        RateLimit-Policy: {$ref: '#/components/headers/RateLimit-Policy'}
        RateLimit-Limit: {$ref: '#/components/headers/RateLimit-Limit'}
        RateLimit-Remaining: {$ref: '#/components/headers/RateLimit-Remaining'}
        RateLimit-Reset: {$ref: '#/components/headers/RateLimit-Reset'}
        X-RateLimit-Limit: {$ref: '#/components/headers/X-RateLimit-Limit'}
        X-RateLimit-Remaining: {$ref: '#/components/headers/X-RateLimit-Remaining'}
        X-RateLimit-Reset: {$ref: '#/components/headers/X-RateLimit-Reset'}
      content:
        application/problem+json:
          schema: {$ref: '#/components/schemas/Problem'}
    AuthorizeForbidden:
      description: The token lacks the `check` permission, or the request was denied and `deny_status` is 403.
      headers:
        Ringlimit-Overloaded: {$ref: '#/components/headers/Ringlimit-Overloaded'}
        Cache-Control: {$ref: '#/components/headers/Cache-Control'}
        Retry-After: {$ref: '#/components/headers/Retry-After'}
        X-Should-Retry: {$ref: '#/components/headers/X-Should-Retry'}
        RateLimit: {$ref: '#/components/headers/RateLimit'}
        RateLimit-Policy: {$ref: '#/components/headers/RateLimit-Policy'}
        RateLimit-Limit: {$ref: '#/components/headers/RateLimit-Limit'}
        RateLimit-Remaining: {$ref: '#/components/headers/RateLimit-Remaining'}
        RateLimit-Reset: {$ref: '#/components/headers/RateLimit-Reset'}
        X-RateLimit-Limit: {$ref: '#/components/headers/X-RateLimit-Limit'}
        X-RateLimit-Remaining: {$ref: '#/components/headers/X-RateLimit-Remaining'}
        X-RateLimit-Reset: {$ref: '#/components/headers/X-RateLimit-Reset'}
      content:
        application/problem+json:
          schema: {$ref: '#/components/schemas/Problem'}
    AuthorizeUnavailable:
      description: >-
        The node is joining or has left its cluster. The status is also 503 if the owner of the counter did not answer
        and the rule has `on_failure: deny`.
      headers:
        Cache-Control: {$ref: '#/components/headers/Cache-Control'}
        Retry-After: {$ref: '#/components/headers/Retry-After'}
        RateLimit: {$ref: '#/components/headers/RateLimit'}
        RateLimit-Policy: {$ref: '#/components/headers/RateLimit-Policy'}
      content:
        application/problem+json:
          schema: {$ref: '#/components/schemas/Problem'}
    Outcome:
      description: What the change has done, or would do.
      headers:
        Ringlimit-ETag: {$ref: '#/components/headers/Ringlimit-ETag'}
        Ringlimit-Unconfirmed: {$ref: '#/components/headers/Ringlimit-Unconfirmed'}
        Ringlimit-Unreached-Nodes: {$ref: '#/components/headers/Ringlimit-Unreached-Nodes'}
      content:
        application/json:
          schema: {$ref: '#/components/schemas/Outcome'}
    PatchConflict:
      description: Others keep changing the entry, or a new entry for an address would hide the entry of its network.
      headers:
        Cache-Control: {$ref: '#/components/headers/Cache-Control'}
      content:
        application/problem+json:
          schema: {$ref: '#/components/schemas/Problem'}
    Deleted:
      description: Deleted.
      headers:
        Ringlimit-Warning: {$ref: '#/components/headers/Ringlimit-Warning'}
        Ringlimit-Unconfirmed: {$ref: '#/components/headers/Ringlimit-Unconfirmed'}
        Ringlimit-Unreached-Nodes: {$ref: '#/components/headers/Ringlimit-Unreached-Nodes'}
    ListEntryDeleted:
      description: >-
        The API's entry is deleted. If there was none, the rule file's entry is lifted until it changes in the file.
        Right after the API's entry was deleted, that takes the ETag in `If-Match`, so a retry gets 404. The status is
        also 404 if only a published list has the entry.
      headers:
        Ringlimit-Unconfirmed: {$ref: '#/components/headers/Ringlimit-Unconfirmed'}
        Ringlimit-Unreached-Nodes: {$ref: '#/components/headers/Ringlimit-Unreached-Nodes'}
        Ringlimit-Rule-File-Until:
          description: Present if the same entry remains active from the rule file. Its end time, or `forever`.
          schema: {type: string}
        Ringlimit-Published-Lists:
          description: The published lists that still ban the address, percent-encoded and separated by commas.
          schema: {type: string}
    PartialContent:
      description: The part of the body that `Range` asked for.
      headers:
        ETag: {$ref: '#/components/headers/ETag'}
        Cache-Control: {$ref: '#/components/headers/Cache-Control'}
        Accept-Ranges: {$ref: '#/components/headers/Accept-Ranges'}
        Content-Range: {$ref: '#/components/headers/Content-Range'}
        Content-Location: {$ref: '#/components/headers/Content-Location'}
      content:
        '*/*': {}
    NotModified:
      description: The current ETag matches `If-None-Match`.
      headers:
        ETag: {$ref: '#/components/headers/ETag'}
        Cache-Control: {$ref: '#/components/headers/Cache-Control'}
        Content-Location: {$ref: '#/components/headers/Content-Location'}
    BadRequest:
      description: The request is invalid, and nothing was counted or changed. `field` names the invalid part.
      headers:
        Cache-Control: {$ref: '#/components/headers/Cache-Control'}
      content:
        application/problem+json:
          schema: {$ref: '#/components/schemas/Problem'}
    InvalidRules:
      description: The body or a header is invalid, and nothing was changed. `errors` lists the mistakes in the body.
      headers:
        Cache-Control: {$ref: '#/components/headers/Cache-Control'}
      content:
        application/problem+json:
          schema: {$ref: '#/components/schemas/AdminProblem'}
    Unauthorized:
      description: The token or client certificate is missing or unknown.
      headers:
        Cache-Control: {$ref: '#/components/headers/Cache-Control'}
        WWW-Authenticate: {$ref: '#/components/headers/WWW-Authenticate'}
      content:
        application/problem+json:
          schema: {$ref: '#/components/schemas/Problem'}
    Forbidden:
      description: >-
        The token lacks the permission, or the request may come from a web page: its `Host` is not a local name, or
        its `Origin` is another site.
      headers:
        Cache-Control: {$ref: '#/components/headers/Cache-Control'}
      content:
        application/problem+json:
          schema: {$ref: '#/components/schemas/Problem'}
    NotFound:
      description: The resource does not exist.
      headers:
        Ringlimit-Unconfirmed: {$ref: '#/components/headers/Ringlimit-Unconfirmed'}
        Ringlimit-Unreached-Nodes: {$ref: '#/components/headers/Ringlimit-Unreached-Nodes'}
        Cache-Control: {$ref: '#/components/headers/Cache-Control'}
      content:
        application/problem+json:
          schema: {$ref: '#/components/schemas/Problem'}
    ReadPreconditionFailed:
      description: The current ETag does not match `If-Match`. The body is empty.
      headers:
        ETag: {$ref: '#/components/headers/ETag'}
        Cache-Control: {$ref: '#/components/headers/Cache-Control'}
        Content-Location: {$ref: '#/components/headers/Content-Location'}
    PreconditionFailed:
      description: The condition in `If-Match` or `If-None-Match` is false, and nothing was changed.
      headers:
        Cache-Control: {$ref: '#/components/headers/Cache-Control'}
      content:
        application/problem+json:
          schema: {$ref: '#/components/schemas/Problem'}
    TooLarge:
      description: >-
        The body is too large. The HTTP API accepts 64 KiB, but 256 KiB for `/v1/renew` and 4 MiB for `/v1/checks`,
        `/v1/reserves`, `/v1/settles` and `/v1/acquire`.
        The admin API accepts 1 MiB, but 12 MiB for a domain. A rule file may have 64 MiB, or 256 MiB with the role `full`.
      headers:
        Cache-Control: {$ref: '#/components/headers/Cache-Control'}
      content:
        application/problem+json:
          schema: {$ref: '#/components/schemas/Problem'}
    UnsupportedMediaType:
      description: The body is not `application/json` in UTF-8, or it has a `Content-Encoding`.
      headers:
        Cache-Control: {$ref: '#/components/headers/Cache-Control'}
        Accept: {$ref: '#/components/headers/Accept'}
      content:
        application/problem+json:
          schema: {$ref: '#/components/schemas/Problem'}
    RangeNotSatisfiable:
      description: The requested range is outside the body.
      headers:
        Content-Range: {$ref: '#/components/headers/Content-Range'}
        Content-Location: {$ref: '#/components/headers/Content-Location'}
        X-Content-Type-Options: {$ref: '#/components/headers/X-Content-Type-Options'}
      content:
        text/plain: {}
    InternalError:
      description: An unexpected error occurred. The node's log has the details.
      headers:
        Cache-Control: {$ref: '#/components/headers/Cache-Control'}
      content:
        application/problem+json:
          schema: {$ref: '#/components/schemas/Problem'}
    NotSaved:
      description: The node could not write the change to its data directory, and did not apply it.
      headers:
        Cache-Control: {$ref: '#/components/headers/Cache-Control'}
      content:
        application/problem+json:
          schema: {$ref: '#/components/schemas/Problem'}
    NoHolds:
      description: >-
        The server does not support holds. This happens only if a Go program serves the API with its own checker.
      headers:
        Cache-Control: {$ref: '#/components/headers/Cache-Control'}
      content:
        application/problem+json:
          schema: {$ref: '#/components/schemas/Problem'}
    Unavailable:
      description: >-
        The node cannot handle the request, for example because it is joining or has left its cluster. Try another
        node. For `/v1/settle` and `/v1/renew`, this also means that a node that may have the hold did not answer, for
        example because it is paused or cut off. Retry these calls. If that node has lost power, they can fail for up to
        10 minutes.
      headers:
        Ringlimit-Overloaded: {$ref: '#/components/headers/Ringlimit-Overloaded'}
        Retry-After: {$ref: '#/components/headers/Retry-After'}
        Cache-Control: {$ref: '#/components/headers/Cache-Control'}
      content:
        application/problem+json:
          schema: {$ref: '#/components/schemas/Problem'}
    TooManyRules:
      description: The cluster cannot store more tiers, clients or domains. Deleted ones count toward this limit.
      headers:
        Cache-Control: {$ref: '#/components/headers/Cache-Control'}
      content:
        application/problem+json:
          schema: {$ref: '#/components/schemas/Problem'}

  schemas:
    Key:
      description: Identifies the client, for example by user ID or API key. A key over 512 bytes stands for `sha256:` and its SHA-256 hash in hex.
      type: string
      minLength: 1

    Route:
      description: What the client calls, as `METHOD /path` or any other name. At most 8 KiB.
      type: string
      nullable: true
      maxLength: 8192

    Cost:
      description: >-
        A number of units, written as a plain integer (not `1.0` or `1e2`). A check or refund without a cost uses 1.
        For a hold, this is the most that the request can cost. A request that costs 0 is free: it counts nothing, and
        is allowed even if its limits are used up. A hold still needs its concurrency slots.
      type: integer
      nullable: true
      format: int64
      minimum: 0
      maximum: 9007199254740991

    TierName:
      description: >-
        The client's tier. Without it, the tier comes from the client's entry, or is `default`. An unknown tier is
        an error, except in a check with `response`.
      type: string
      nullable: true

    IP:
      description: The client's IP address, for rules that count by `ip`.
      type: string
      nullable: true

    Attributes:
      description: Values for rules that count by `attribute NAME`. The attribute `account` names the client's account. Each value is at most 512 bytes.
      type: object
      nullable: true
      additionalProperties: {type: string, nullable: true}
      maxProperties: 32

    Secret:
      description: >-
        Marks the key as a secret, such as an API key. Nodes then store and show only a hash of the key. With
        `names: hashed`, use the same value in all requests for a client.
      type: boolean
      nullable: true

    Readable:
      description: >-
        Restricts `secret` to nodes with `names: hashed`. Other nodes store and show the key as it is. Set both fields
        for a key that is not a credential, such as a user name. Without `secret`, it has no effect.
      type: boolean
      nullable: true

    Claimed:
      description: >-
        Marks the key as one that the client chose itself and could change. Rules then also limit `ip` across all its
        keys, unless the key has an entry under `clients`. A refund needs the same value as its check.
      type: boolean
      nullable: true

    UnverifiedIP:
      description: >-
        Marks `ip` as an address that the client may have chosen, because a proxy that is trusted only by default has
        forwarded it. Bans and limits apply to the address as usual, but it earns no exemption, and its entry under
        `clients` lifts no limit. A refund needs the same value as its check.
      type: boolean
      nullable: true

    Preflight:
      description: >-
        Marks the request as a CORS preflight, which uses no client's quota. Limits by key, account or attribute count
        it separately from other requests, with the same numbers. Rules by IP address, concurrency limits and, with
        `claimed`, the per-IP backstop count it as usual, unless their window is a day or longer. If the key is only the
        IP address, as in `ip:192.0.2.1`, a limit of 100 per second takes the place of all quotas and of all limits by
        that key or address. Do not set this field for a request with a body. A refund needs the same value as its check.
      type: boolean
      nullable: true

    CallerLimit:
      description: >-
        A limit that applies in place of the rules. Its fields mean the same as those of a rule, and it needs `window`
        or `window_s` unless the algorithm is `concurrency`. Requests share a counter if they have the same key, `name`,
        `algorithm` and window. The numbers may differ for each key.
        With `starts: first_request`, the request that opens a window fixes its end, and the window
        may differ in each request.
      type: object
      nullable: true
      additionalProperties: false
      required: [name, limit]
      properties:
        name: {description: The name of the limit., type: string, minLength: 1, maxLength: 128}
        algorithm:
          description: How requests are counted. The default is `sliding_window`, or `fixed_window` for a calendar period, or with `starts`.
          type: string
          enum: [token_bucket, leaky_bucket, fixed_window, sliding_window, sliding_window_log, sliding_window_counter, concurrency, null]
          nullable: true
        limit:
          description: >-
            The units allowed per window. A number that is too large for its algorithm causes no error, and the node
            uses the closest limit that works. A number above 9007199254740991 counts as that number. Above 1,000,000,
            a `sliding_window_log` becomes a `sliding_window_counter`, which starts with no usage.
          type: integer
          format: int64
          minimum: 0
        window: {description: 'A duration such as `500ms`, or `day`, `week`, `month` or `year`.', type: string, nullable: true}
        window_s: {description: The window in seconds., type: integer, format: int64, minimum: 1, nullable: true}
        timezone: {description: The IANA time zone of a calendar period., type: string, nullable: true}
        billing_day:
          description: >-
            The day on which the client's `month` starts. The default is the `billing_day` of the client's entry, or else 1.
            It does not select the counter.
          type: integer
          format: int64
          minimum: 1
          maximum: 31
          nullable: true
        starts: {description: When a fixed window begins., type: string, enum: [clock, first_request, null], nullable: true}
        burst: {description: "The size of a token bucket, or the length of a leaky bucket's queue. The default is `limit`.", type: integer, format: int64, minimum: 0, nullable: true}
        estimate: {description: What a reservation without an amount holds., type: integer, format: int64, minimum: 1, nullable: true}
        on_failure: {description: What happens if the owner does not answer., type: string, enum: [local, allow, deny, null], nullable: true}
        durability: {description: How many charges a failure may lose., type: string, enum: [auto, async, sync, disk, none, null], nullable: true}
        nominal_limit:
          description: >-
            The limit that the caller itself enforces. A check beyond it is still counted and allowed, but lists and
            metrics show it as denied, and it does not wait for the replica. `durability: auto` applies to this limit.
            It needs a `fixed_window` with the largest `limit`.
          type: integer
          format: int64
          minimum: 1
          maximum: 9007199254740991
          nullable: true
        shadow: {description: 'Makes the limit a dry run, which counts requests but never denies or delays them. It has counters of its own.', type: boolean, nullable: true}
        label: {description: The name that people see in place of `name`. It does not select the counter., type: string, maxLength: 256, nullable: true}

    OwnClient:
      description: >-
        The client's own key or IP address, if `key` is made from it. Bans and exemptions apply to both. With a `limit`,
        operators see and find the counter under this name. It is as secret as `key`. Over 512 bytes, it is hashed like `key`.
        If `key` has the first address of an IPv6 network that counts as one client, this is that network.
      type: string
      nullable: true

    Peek:
      description: Returns the decision without counting or holding anything.
      type: boolean
      nullable: true

    Explain:
      description: Adds `explain` to the response. At most 32 checks in a batch may set it.
      type: boolean
      nullable: true

    TTL:
      description: Seconds from now until the hold expires. An expired hold costs what it held.
      type: integer
      nullable: true
      format: int64
      minimum: 1
      maximum: 86400
      default: 60

    CheckRequest:
      description: A request to decide. It needs `key` unless `response` is true.
      type: object
      additionalProperties: false
      properties:
        key:
          description: >-
            Identifies the client, for example by user ID or API key. A key over 512 bytes is hashed. With `response`, a check
            without a key is decided if the `blocked` or `exempt` list matches it, and is otherwise an error.
          type: string
          nullable: true
        route: {$ref: '#/components/schemas/Route'}
        cost: {$ref: '#/components/schemas/Cost'}
        tier: {$ref: '#/components/schemas/TierName'}
        ip: {$ref: '#/components/schemas/IP'}
        attributes: {$ref: '#/components/schemas/Attributes'}
        secret: {$ref: '#/components/schemas/Secret'}
        readable: {$ref: '#/components/schemas/Readable'}
        claimed: {$ref: '#/components/schemas/Claimed'}
        preflight: {$ref: '#/components/schemas/Preflight'}
        unverified_ip: {$ref: '#/components/schemas/UnverifiedIP'}
        limit: {$ref: '#/components/schemas/CallerLimit'}
        client: {$ref: '#/components/schemas/OwnClient'}
        peek: {$ref: '#/components/schemas/Peek'}
        explain: {$ref: '#/components/schemas/Explain'}
        response:
          description: >-
            Adds `response` to the decision, for middleware. An unknown `tier` is then ignored.
          type: boolean
          nullable: true
        ttl_s:
          description: >-
            Makes the check hold its concurrency limits and its limits with an estimate, for this many seconds. Other
            limits are charged as usual. It needs `response`.
          type: integer
          nullable: true
          format: int64
          minimum: 1
          maximum: 86400
        estimate:
          description: >-
            The amount to hold in place of a rule's own `estimate`. It needs `ttl_s`, and cannot be combined with `cost`.
          type: integer
          nullable: true
          format: int64
          minimum: 1
          maximum: 9007199254740991

    LiteralKey:
      description: >-
        Takes `key` exactly as written. Otherwise an IP address stands for all keys that servers make of it, unless
        the key is `secret` or `claimed`. Outside the admin port, the address must start with `ip:`, or also be in `ip`.
        With `limit`, `/v1/usage` then reports exactly the counter that a check would charge.
      type: boolean
      nullable: true

    UsageRequest:
      description: The client whose usage to get, described as in a check. For an account, send the attribute `account` and no key.
      type: object
      additionalProperties: false
      properties:
        key: {$ref: '#/components/schemas/Key'}
        route: {$ref: '#/components/schemas/Route'}
        cost: {$ref: '#/components/schemas/Cost'}
        tier: {$ref: '#/components/schemas/TierName'}
        ip: {$ref: '#/components/schemas/IP'}
        attributes: {$ref: '#/components/schemas/Attributes'}
        secret: {$ref: '#/components/schemas/Secret'}
        readable: {$ref: '#/components/schemas/Readable'}
        claimed: {$ref: '#/components/schemas/Claimed'}
        limit: {$ref: '#/components/schemas/CallerLimit'}
        client: {$ref: '#/components/schemas/OwnClient'}
        peek: {$ref: '#/components/schemas/Peek'}
        explain: {$ref: '#/components/schemas/Explain'}
        literal: {$ref: '#/components/schemas/LiteralKey'}

    Usage:
      description: What a client has used of its limits.
      type: object
      required: [limits]
      properties:
        limits:
          description: One entry for each rule that limits the client. Shadow rules are left out.
          type: array
          items: {$ref: '#/components/schemas/LimitUsage'}
        exempt:
          description: The client is exempt on all routes. It has no limits, unless the request has `limit` and `literal`.
          type: boolean
        blocked:
          description: The list `blocked` denies the request.
          type: boolean
        blocked_until:
          description: When that block ends. Absent if it has no end.
          type: string
          format: date-time
        key:
          description: The key under which the client is counted, if that is not the key of the request.
          type: string
        other_tiers:
          description: The limits of every other tier in which the client has usage, if the request has no tier.
          type: array
          items: {$ref: '#/components/schemas/LimitUsage'}
        incomplete:
          description: An owner did not answer, so usage in another tier or under another name may be missing.
          type: boolean
        plan_unknown:
          description: Neither the request nor the rules name a tier, and the client has usage on a counter that tiers share.
          type: boolean

    LimitUsage:
      description: What a client has used of one limit.
      type: object
      required: [rule, limit, used, remaining, reset_at]
      properties:
        rule:
          description: The name of the rule.
          type: string
        limit:
          description: The limit. For a bucket, its size.
          type: integer
          format: int64
        used:
          description: The units that are not available, including held and leased units. At most `limit`.
          type: integer
          format: int64
        remaining:
          description: The units that the client can take now.
          type: integer
          format: int64
        reset_at:
          description: When all charges so far will have expired, or when an unused fixed window ends.
          type: string
          format: date-time
        in_use:
          description: The part of `used` that running requests hold.
          type: integer
          format: int64
        shared:
          description: The rule counts all clients together.
          type: boolean
        region_share:
          description: This region's part of a global limit. If present, `used` and `remaining` cover only this part.
          type: integer
          format: int64
        blocked_until:
          description: When the block of the rule's `block_for` ends. During a block, `remaining` is 0.
          type: string
          format: date-time
        tier:
          description: Present if the limit applies only to requests that name this tier.
          type: string
        over:
          description: The units that are used beyond `limit`, for example after a request cost more than was left.
          type: integer
          format: int64
        by:
          description: Tells apart the counters of one rule, such as `ip "192.0.2.1"`. Only with `search=true`.
          type: string

    UsageLine:
      description: Has one of its fields.
      type: object
      properties:
        counter: {$ref: '#/components/schemas/Counter'}
        total: {$ref: '#/components/schemas/Total'}
        progress: {type: number, minimum: 0, maximum: 1}
        done: {type: boolean}
        partial: {type: string, description: 'Comes with `done`, and says why counters may be missing.'}
        error: {type: string}

    Total:
      description: What a customer has used of a limit in the previous calendar period.
      type: object
      required: [tier, rule, used, start, end]
      properties:
        tier: {type: string, description: 'The tier whose rule counts the customer now. Empty for a client''s own rule, or a rule that was removed.'}
        rule: {type: string}
        client: {type: string}
        account: {type: string}
        by: {type: object, additionalProperties: {type: string}, description: The other values that the rule counts by.}
        used: {type: integer, format: int64}
        start: {type: string, format: date-time}
        end: {type: string, format: date-time}

    Counter:
      description: The figures are those of LimitUsage.
      type: object
      required: [tier, rule, used, limit, remaining, reset_at, state]
      properties:
        tier: {type: string, description: Empty for a client's own rule.}
        rule: {type: string}
        client: {type: string}
        account: {type: string}
        by: {type: object, additionalProperties: {type: string}, description: The other values that the rule counts by.}
        used: {type: integer, format: int64, description: 'Can exceed `limit`, except for a global limit or for Envoy.'}
        limit: {type: integer, format: int64}
        remaining: {type: integer, format: int64}
        in_use: {type: integer, format: int64}
        region_share: {type: integer, format: int64}
        reset_at: {type: string, format: date-time}
        state: {type: string, enum: [open, used_up, in_use, blocked, inactive]}
        blocked_until: {type: string, format: date-time}
        shadow: {type: boolean}
        plan_unknown: {type: boolean, description: Tiers share the counter and the rules name none of them. `tier` and `limit` are only likely.}

    RefundRequest:
      description: The fields of the earlier check, with the amount to refund as `cost`.
      type: object
      additionalProperties: false
      required: [key]
      properties:
        key: {$ref: '#/components/schemas/Key'}
        route: {$ref: '#/components/schemas/Route'}
        cost: {$ref: '#/components/schemas/Cost'}
        tier: {$ref: '#/components/schemas/TierName'}
        ip: {$ref: '#/components/schemas/IP'}
        attributes: {$ref: '#/components/schemas/Attributes'}
        secret: {$ref: '#/components/schemas/Secret'}
        readable: {$ref: '#/components/schemas/Readable'}
        claimed: {$ref: '#/components/schemas/Claimed'}
        preflight: {$ref: '#/components/schemas/Preflight'}
        unverified_ip: {$ref: '#/components/schemas/UnverifiedIP'}
        limit: {$ref: '#/components/schemas/CallerLimit'}
        client: {$ref: '#/components/schemas/OwnClient'}
        only:
          description: The names of the rules to refund, as in the check's decision. By default, every limit that applies is refunded.
          type: array
          nullable: true
          minItems: 1
          maxItems: 1000
          items: {type: string}

    ResetRequest:
      description: A client as in a check, or else a `domain` and `descriptors`.
      type: object
      additionalProperties: false
      properties:
        key:
          description: Identifies the client, as in a check. Optional if `rule` names a rule that does not count by client. Leave it out to reset the attribute `account`.
          type: string
          nullable: true
        route: {$ref: '#/components/schemas/Route'}
        cost: {$ref: '#/components/schemas/Cost'}
        tier: {$ref: '#/components/schemas/TierName'}
        ip: {$ref: '#/components/schemas/IP'}
        attributes: {$ref: '#/components/schemas/Attributes'}
        secret: {$ref: '#/components/schemas/Secret'}
        readable: {$ref: '#/components/schemas/Readable'}
        claimed: {$ref: '#/components/schemas/Claimed'}
        limit: {$ref: '#/components/schemas/CallerLimit'}
        client: {$ref: '#/components/schemas/OwnClient'}
        rule:
          description: The only rule to reset. A limit that all clients share is reset only if it is named here.
          type: string
          nullable: true
          minLength: 1
        domain:
          description: The Envoy domain of `descriptors`.
          type: string
          nullable: true
        descriptors:
          description: Envoy descriptors, each written like `plan=free,user=ann`. Put double quotes around a pair that contains a comma.
          type: array
          nullable: true
          minItems: 1
          maxItems: 192
          items: {type: string}
        literal: {$ref: '#/components/schemas/LiteralKey'}

    ResetResponse:
      description: The result of a reset.
      type: object
      required: [rules]
      properties:
        rules:
          description: The names of the rules that were reset.
          type: array
          items: {type: string}
        unreached_nodes:
          description: The members that did not confirm the reset. They may deny the client for five more seconds.
          type: array
          items: {type: string}
        unreached_regions:
          description: The other regions that did not confirm the reset of a global limit. Repeat the reset.
          type: array
          items: {type: string}
        cleared:
          description: The limits that had usage or a block. If it is empty, the reset changed nothing in this region.
          type: array
          items: {$ref: '#/components/schemas/ClearedLimit'}
        global:
          description: The reset included a limit that is divided among regions.
          type: boolean
        blocked:
          description: The `blocked` list still denies the client.
          type: boolean

    ClearedLimit:
      description: A limit whose usage a reset has removed.
      type: object
      required: [rule]
      properties:
        rule:
          description: The name of the rule.
          type: string
        tier:
          description: Present if the limit applies only to requests that name this tier.
          type: string

    ReserveRequest:
      description: A request to decide, and how much to hold for it.
      type: object
      additionalProperties: false
      required: [key]
      properties:
        key: {$ref: '#/components/schemas/Key'}
        route: {$ref: '#/components/schemas/Route'}
        cost: {$ref: '#/components/schemas/Cost'}
        tier: {$ref: '#/components/schemas/TierName'}
        ip: {$ref: '#/components/schemas/IP'}
        attributes: {$ref: '#/components/schemas/Attributes'}
        secret: {$ref: '#/components/schemas/Secret'}
        readable: {$ref: '#/components/schemas/Readable'}
        claimed: {$ref: '#/components/schemas/Claimed'}
        preflight: {$ref: '#/components/schemas/Preflight'}
        unverified_ip: {$ref: '#/components/schemas/UnverifiedIP'}
        limit: {$ref: '#/components/schemas/CallerLimit'}
        client: {$ref: '#/components/schemas/OwnClient'}
        peek: {$ref: '#/components/schemas/Peek'}
        explain: {$ref: '#/components/schemas/Explain'}
        estimate:
          description: >-
            A guess at the cost, to send instead of `cost`. Each limit holds this amount. If less remains, the request
            is allowed only if no other request holds that limit, and then holds the rest.
            The default is the rule's `estimate`, or 1.
          type: integer
          nullable: true
          format: int64
          minimum: 1
          maximum: 9007199254740991
        ttl_s: {$ref: '#/components/schemas/TTL'}

    BatchRequest:
      description: Several checks.
      type: object
      additionalProperties: false
      required: [checks]
      properties:
        checks:
          description: The checks to decide.
          type: array
          items: {$ref: '#/components/schemas/CheckRequest'}
          maxItems: 1000

    SettleRequest:
      description: The hold to end.
      type: object
      additionalProperties: false
      required: [hold]
      properties:
        hold:
          description: The ID of the hold.
          type: string
          minLength: 1
        cost:
          description: The real cost of the request. The default is the amount that you asked to reserve.
          type: integer
          nullable: true
          format: int64
          minimum: 0
          maximum: 9007199254740991

    RenewRequest:
      description: The holds to extend.
      type: object
      additionalProperties: false
      required: [holds]
      properties:
        holds:
          description: The IDs of the holds.
          type: array
          items: {type: string}
          maxItems: 1000
        ttl_s: {$ref: '#/components/schemas/TTL'}

    ReserveBatchRequest:
      description: Several requests to decide and hold.
      type: object
      additionalProperties: false
      required: [reserves]
      properties:
        reserves:
          description: The requests.
          type: array
          items: {$ref: '#/components/schemas/ReserveRequest'}
          maxItems: 1000

    SettleBatchRequest:
      description: Several holds to end.
      type: object
      additionalProperties: false
      required: [settles]
      properties:
        settles:
          description: The holds.
          type: array
          items: {$ref: '#/components/schemas/SettleRequest'}
          maxItems: 1000

    AcquireRequest:
      description: Callers that wait for limits.
      type: object
      additionalProperties: false
      required: [waiters]
      properties:
        waiters:
          description: The waiters.
          type: array
          items: {$ref: '#/components/schemas/Waiter'}
          maxItems: 1000
        open:
          description: >-
            The node may keep the request for up to 2 seconds, until it is time to ask again. It must have only one waiter.
            Closing the connection withdraws the waiter's claims.
          type: boolean
          nullable: true

    Group:
      description: Checks that are allowed or paused together. They must not have `ttl_s` or `explain`.
      type: array
      items: {$ref: '#/components/schemas/ReserveRequest'}
      minItems: 1
      maxItems: 192

    Waiter:
      description: A caller that wants all its checks to be allowed at once.
      type: object
      additionalProperties: false
      required: [checks]
      properties:
        checks: {$ref: '#/components/schemas/Group'}
        cost:
          description: >-
            The cost for the checks that have none. It goes to the limits with an estimate, or else to the only limit that
            is not a concurrency limit. Other limits count 1. By default, a hold takes each limit's estimate, and all else counts 1.
          type: integer
          nullable: true
          format: int64
          minimum: 0
          maximum: 9007199254740991
        hold:
          description: Hold the slots and the cost until they are settled. A concurrency limit needs this.
          type: boolean
          nullable: true
        split_hold:
          description: With `hold`, give the slots a hold of their own, so that they can be freed before the cost is known.
          type: boolean
          nullable: true
        ttl_s: {$ref: '#/components/schemas/TTL'}
        priority:
          description: Each level moves the waiter ahead by 30 seconds.
          type: integer
          nullable: true
          format: int32
        max_wait_ms:
          description: How much longer the caller will wait. With 0 or less, it does not wait. By default it has no deadline.
          type: integer
          nullable: true
          format: int64
        fall_back:
          description: Let `on_failure` decide if an owner does not answer. Otherwise the waiter keeps waiting.
          type: boolean
          nullable: true
        ticket:
          description: The `ticket` of the previous result, which keeps the waiter's place.
          type: string
          nullable: true

    PauseRequest:
      description: What to pause, and for how long.
      type: object
      additionalProperties: false
      required: [checks, duration_ms]
      properties:
        checks: {$ref: '#/components/schemas/Group'}
        duration_ms:
          description: The length of the pause. Overlapping pauses end at the latest time.
          type: integer
          format: int64
          minimum: 0
          maximum: 3600000

    Source:
      description: |
        Where the decision came from. Absent if no counter was consulted, for example because no rule applies.

        - `owner`: the node that owns the counter decided, or leased the units to the node that you called.
        - `deny_cache`: the node that you called repeated a recent denial from the owner.
        - `fallback`: the owner did not answer, so the rule's `on_failure` setting decided.
      type: string
      enum: [owner, deny_cache, fallback]

    Reason:
      description: |
        Why the request was denied. Absent if it was allowed, or if the client has simply used up its quota.

        - `cost_exceeds_limit`: the cost is more than the rule can ever allow at once.
        - `missing_dimension`: the request lacks a value that the rule counts by, and the rule has `on_missing: deny`.
        - `unavailable`: the owner did not answer, and `on_failure` denied the request.
        - `in_use`: running requests hold the quota that this request needs.
        - `too_many_holds`: a node has no memory for another hold of this counter until some holds end.
        - `blocked`: the client is on the `blocked` list, or a rule with `block_for` has blocked it.
        - `turn_too_late`: the request's turn in a queue would have come after its deadline. Only Go and gRPC callers
          can send a deadline, so this reason appears only in the lists of denied clients.
      type: string
      enum: [cost_exceeds_limit, missing_dimension, unavailable, in_use, too_many_holds, blocked, turn_too_late]

    LimitState:
      description: >-
        The state of a limit. The numbers and `reset_at` are absent if no rule applies, or if `reason` is
        `missing_dimension`.
      type: object
      required: [allowed]
      properties:
        allowed:
          description: Whether the request is allowed.
          type: boolean
        rule:
          description: The name of the rule.
          type: string
        limit:
          description: The most units that the client can use at once. For a token bucket, this is the burst.
          type: integer
          format: int64
        remaining:
          description: The units that the client can still use.
          type: integer
          format: int64
          minimum: 0
        held:
          description: The units that this request holds. Absent if 0.
          type: integer
          format: int64
        in_use:
          description: The units that all running requests hold. Absent if 0.
          type: integer
          format: int64
        retry_after_ms:
          description: >-
            Milliseconds until the same request would be allowed. It is 0 if the request is allowed, and absent if
            there is a `reason`. For a block or a temporary ban, however, it is the time that is left.
          type: integer
          format: int64
          minimum: 0
        reset_at:
          description: When the full quota will be available again, by the clock of the node that you called.
          type: string
          format: date-time
        reason: {$ref: '#/components/schemas/Reason'}

    LimitDecision:
      description: The decision of one limit.
      allOf:
        - $ref: '#/components/schemas/LimitState'
        - type: object
          properties:
            shadow:
              description: Present if the rule is a dry run, which counts but never denies.
              type: boolean

    Decision:
      description: >-
        The decision for a request. If several limits apply, the top-level fields describe the most restrictive limit.
        If no rule applies, the decision is `{"allowed":true}`.
      allOf:
        - $ref: '#/components/schemas/BaseDecision'
        - type: object
          properties:
            owner:
              description: >-
                The number of the node that allowed the request, if that was another node. To save a hop, send the
                key's next check to the address at which `/v1/checks` returns this number as `node`.
              type: integer
              format: int64
              minimum: 1
              maximum: 4294967295

    BaseDecision:
      description: The fields that `Decision` and `Location` have in common.
      allOf:
        - $ref: '#/components/schemas/LimitState'
        - type: object
          properties:
            source: {$ref: '#/components/schemas/Source'}
            delay_ms:
              description: How long the caller must delay the request. Only `leaky_bucket` rules set it.
              type: integer
              format: int64
              minimum: 1
            limits:
              description: >-
                The decision of each limit, most specific first. Present if several limits or a shadow rule apply. A
                denied request counts against none of them.
              type: array
              items: {$ref: '#/components/schemas/LimitDecision'}

    ExplainedDecision:
      description: A decision with an optional explanation.
      allOf:
        - $ref: '#/components/schemas/Decision'
        - type: object
          properties:
            explain:
              description: Every rule that was considered. Present if the request set `explain`.
              type: array
              items: {$ref: '#/components/schemas/RuleExplanation'}

    CheckResponse:
      description: The decision for a check.
      allOf:
        - $ref: '#/components/schemas/ExplainedDecision'
        - type: object
          properties:
            response: {$ref: '#/components/schemas/MiddlewareResponse'}
            per_address:
              description: The names of the rules that count by IP address. Present if the check set `response` and a rule applies.
              type: array
              items: {type: string}
            delayed:
              description: The names of the rules in whose queues the request waits. Present if the check set `response` and has a delay.
              type: array
              items: {type: string}
            hold:
              description: The ID for `/v1/settle` and `/v1/renew`. Present only if the check has `ttl_s` and holds something.
              type: string

    MiddlewareResponse:
      description: What the Go middleware would send to the client. Present if the check set `response`.
      type: object
      required: [headers]
      properties:
        headers:
          description: The headers to set, as they are after `delay_ms` has passed. There may be none.
          type: object
          additionalProperties: {type: string}
        status:
          description: The status to send. Present if the request is denied.
          type: integer
          enum: [429, 503]
        body:
          description: The body to send unchanged, which is a `Problem` as JSON. Present if the request is denied.
          type: string

    ReserveResponse:
      description: A decision with a hold.
      allOf:
        - $ref: '#/components/schemas/ExplainedDecision'
        - type: object
          properties:
            hold:
              description: The ID for `/v1/settle` and `/v1/renew`. Present if the request is allowed and is not a peek.
              type: string

    ExplainRequest:
      description: A check, or one of Envoy's calls.
      type: object
      additionalProperties: false
      properties:
        key: {description: The client's key. It may be absent if `attributes` has an account., type: string}
        literal: {description: 'Take the key as written, even if it looks like an IP address.', type: boolean}
        ip: {description: The client's IP address., type: string}
        tier: {description: The tier that the request names., type: string}
        route: {description: 'The route, such as `POST /v1/charges`.', type: string}
        attributes: {description: The attributes of the request., type: object, additionalProperties: {type: string}}
        ignore_path_case: {description: 'Ignore the letter case of paths, even if the node does not.', type: boolean}
        domain: {description: The domain of Envoy's call., type: string}
        descriptors: {description: 'Its descriptors, each written like `plan=free,user=ann`.', type: array, items: {type: string}}

    RuleExplanation:
      description: Whether one rule applies to a request, and why.
      type: object
      required: [level, of, name, by, priority, applies, outcome]
      properties:
        level:
          description: The precedence of the rule. The values are listed from highest to lowest.
          type: string
          enum: [blocked, exempt, caller, client and route, client, tier and route, tier, default]
        of:
          description: Where the rule is defined, such as `tier/free` or `client/alice`.
          type: string
        name:
          description: The name of the rule.
          type: string
        route_pattern:
          description: The rule's route pattern.
          type: string
        by:
          description: What the rule counts by.
          type: array
          items: {type: string}
        priority:
          description: The rule's priority.
          type: integer
          format: int64
        unlimited:
          description: Whether the rule allows everything.
          type: boolean
        shadow:
          description: Whether the rule is a dry run.
          type: boolean
        applies:
          description: Whether the rule applies to the request.
          type: boolean
        cost:
          description: The route's cost under this rule, if that is more than 1.
          type: integer
          format: int64
        outcome:
          description: Why the rule does or does not apply, as text for people.
          type: string

    BatchResponse:
      description: The results of a batch.
      type: object
      required: [verdicts]
      properties:
        verdicts:
          description: A decision or an error for each check.
          type: array
          items:
            oneOf:
              - $ref: '#/components/schemas/CheckResponse'
              - $ref: '#/components/schemas/BatchError'
        node: {$ref: '#/components/schemas/NodeNumber'}

    NodeNumber:
      description: The number of the node that answered, as in a decision's `owner`. An empty batch returns it too.
      type: integer
      format: int64
      minimum: 1
      maximum: 4294967295

    BatchError:
      description: The result of an entry that has failed.
      type: object
      required: [error]
      properties:
        error: {$ref: '#/components/schemas/Problem'}

    SettleResponse:
      description: Confirms that the hold is settled.
      type: object
      required: [settled]
      properties:
        settled:
          description: Always true.
          type: boolean

    RenewResponse:
      description: The result of a renewal.
      type: object
      required: [unknown]
      properties:
        unknown:
          description: The IDs of the holds that had already ended.
          type: array
          items: {type: string}

    ReserveBatchResponse:
      description: The results of several requests to hold.
      type: object
      required: [results]
      properties:
        results:
          description: A decision or an error for each entry.
          type: array
          items:
            oneOf:
              - $ref: '#/components/schemas/ReserveResponse'
              - $ref: '#/components/schemas/BatchError'
        node: {$ref: '#/components/schemas/NodeNumber'}

    SettleBatchResponse:
      description: The results of several settlements.
      type: object
      required: [results]
      properties:
        results:
          description: A confirmation or an error for each entry.
          type: array
          items:
            oneOf:
              - $ref: '#/components/schemas/SettleResponse'
              - $ref: '#/components/schemas/BatchError'
        node: {$ref: '#/components/schemas/NodeNumber'}

    AcquireResponse:
      description: The results of waiters.
      type: object
      required: [results]
      properties:
        results:
          description: A decision or an error for each waiter.
          type: array
          items:
            oneOf:
              - $ref: '#/components/schemas/WaiterDecision'
              - $ref: '#/components/schemas/BatchError'
        node: {$ref: '#/components/schemas/NodeNumber'}

    WaiterDecision:
      description: Allows a waiter, or tells it to give up, or to ask again.
      allOf:
        - $ref: '#/components/schemas/Decision'
        - type: object
          required: [width, retry_in_ms]
          properties:
            hold:
              description: >-
                The ID for `/v1/settle` and `/v1/renew`, if the waiter is allowed and has asked for a hold. With
                `split_hold`, it is absent if only slots are held.
              type: string
            slots_hold:
              description: With `split_hold`, the ID of the hold that has the slots, if there are any.
              type: string
            final:
              description: The waiter is denied, and waiting cannot help.
              type: boolean
            ticket:
              description: To send with the waiter's next request.
              type: string
            width:
              description: How many of the process's callers with these checks and this priority may ask at once.
              type: integer
            retry_in_ms:
              description: When to ask again. It is at most 2,000, because a claim expires after 3 seconds.
              type: integer
              format: int64
            pace: {$ref: '#/components/schemas/Pace'}

    Pace:
      description: A lower bound for the callers behind a waiter. They need at least (n - burst) × unit_ms for n more units.
      type: object
      required: [unit_ms, burst]
      properties:
        unit_ms:
          description: The milliseconds for each unit, which may be a fraction.
          type: number
        burst:
          description: The units that may need no time.
          type: integer
          format: int64
        per_call:
          description: Each call is one unit, whatever it costs.
          type: boolean

    PauseResponse:
      description: Confirms the pause.
      type: object
      required: [paused]
      properties:
        paused:
          description: Always true.
          type: boolean

    Liveness:
      description: The result of a liveness probe.
      type: object
      required: [status]
      properties:
        status:
          description: Always `ok`.
          type: string
          enum: [ok]

    Readiness:
      description: The result of a readiness probe.
      type: object
      required: [status]
      properties:
        status:
          description: Whether the node is ready.
          type: string
          enum: [ok, unavailable]
        reason:
          description: Why the node is not ready, such as `joining` or `draining`.
          type: string
        warnings:
          description: Problems that need attention but do not stop the node from answering.
          type: array
          items: {type: string}

    Problem:
      description: An error or a denial, in the format of RFC 9457.
      type: object
      required: [type, title, status]
      properties:
        type:
          description: >-
            For a denial, a problem type from draft-ietf-httpapi-ratelimit-headers-12. Otherwise, and for a missing
            dimension, it is `about:blank`.
          type: string
        title:
          description: The text of the HTTP status.
          type: string
        status:
          description: The HTTP status.
          type: integer
          format: int64
        detail:
          description: What is wrong, as text for people. The wording may change.
          type: string
        field:
          description: The field, parameter or header that is wrong.
          type: string
        overloaded:
          description: True if the node was too busy to decide the check. Do not fail open.
          type: boolean
        violated-policies:
          description: In a denial, the names of the rules that denied the request.
          type: array
          items: {type: string}
        limit:
          description: In a denial, the limit of the most restrictive rule.
          type: integer
          format: int64
        window:
          description: In a denial, the window of the most restrictive rule.
          type: string
        retry_after:
          description: In a denial, the seconds to wait, without jitter.
          type: integer
          format: int64

    AdminProblem:
      description: An error in a rule change.
      allOf:
        - $ref: '#/components/schemas/Problem'
        - type: object
          properties:
            errors:
              description: The mistakes in the body.
              type: array
              items: {$ref: '#/components/schemas/FieldError'}
            clients:
              description: Up to 100 clients that are still assigned to the tier.
              type: array
              items: {type: string}
            accounts:
              description: Up to 100 such accounts.
              type: array
              items: {type: string}

    FieldError:
      description: One mistake in a body.
      type: object
      required: [field, detail, line, column]
      properties:
        field:
          description: The path of the field, such as `rules[0].limit`. Empty if the mistake concerns the whole body.
          type: string
        detail:
          description: What is wrong.
          type: string
        line:
          description: The line in the body, starting at 1.
          type: integer
          format: int64
        column:
          description: The column in characters, starting at 1.
          type: integer
          format: int64

    RuleSet:
      description: All rules of the cluster.
      type: object
      required: [tiers]
      properties:
        tiers:
          description: The tiers, by name.
          type: object
          additionalProperties: {$ref: '#/components/schemas/Tier'}
        accounts:
          description: The account entries, by name.
          type: object
          additionalProperties: {$ref: '#/components/schemas/Account'}
        clients:
          description: The client entries, by key.
          type: object
          additionalProperties: {$ref: '#/components/schemas/Client'}
        domains:
          description: The Envoy domains, by name.
          type: object
          additionalProperties: {$ref: '#/components/schemas/Domain'}
        regions: {$ref: '#/components/schemas/Regions'}
        blocked: {$ref: '#/components/schemas/List'}
        exempt: {$ref: '#/components/schemas/List'}

    Ban:
      description: One source's reason to deny the requests that match an entry of `blocked`.
      type: object
      required: [entry, source]
      properties:
        entry: {description: The name of the entry., type: string}
        source: {description: Who has made the ban., type: string, enum: [manual, list, rule_file]}
        reason: {description: 'The reason, which is the name of a list.', type: string}
        until: {description: When the ban ends., type: string, format: date-time}

    Unbanned:
      description: Whether a ban has ended, and which bans remain.
      type: object
      required: [ended, bans]
      properties:
        ended: {description: False if the entry had no ban that the request could end., type: boolean}
        bans: {description: The bans that the entry still has., type: array, items: {$ref: '#/components/schemas/Ban'}}
        ip: {description: 'With `visitor`, the address or network of the visitor''s entry, if the asked address has none.', type: string}
        still_blocked_by:
          description: With `visitor`, the addresses and networks whose bans deny the visitor after its ban has ended.
          type: array
          items: {type: string}

    RuleFile:
      description: >-
        A rule file in JSON; see docs/reference/rules.md. The response to `GET /v1/limits` is one. It may have a key
        where the cluster has that key's hash.
      type: object
      example: {tiers: {free: [{name: global, algorithm: token_bucket, limit: 500, window: 60s}]}, clients: {alice: {tier: free}}}

    Applied:
      description: The result of applying a rule file. It names keys as the file does, except those that the file calls secret.
      type: object
      required: [written, unchanged, skipped, kept]
      properties:
        written: {description: 'The items that differ, such as `tier/free`.', type: array, items: {type: string}}
        unchanged: {description: How many items the cluster already had., type: integer}
        skipped: {description: 'How many list entries have expired, or would shorten a ban.', type: integer}
        kept: {description: How many active items the file lacks., type: integer}
        dry_run: {description: Nothing was changed., type: boolean}
        effects: {description: How the limits of customers change., type: array, items: {type: string}}
        warnings: {description: Consequences that may be unintended., type: array, items: {type: string}}

    List:
      description: The entries of the list `blocked` or `exempt`. It may include entries that have ended.
      type: array
      items: {$ref: '#/components/schemas/ListEntry'}

    ListEntry:
      description: >-
        Matches a request if all of its fields `ip`, `client`, `account` and `route` match. A `PUT` takes these fields from the
        path, so its body may be `{}`.
      type: object
      properties:
        ip:
          description: An IP address or a network. An IPv6 address stands for its whole /64, unless it has `/128`.
          type: string
        client:
          description: A client's key, or its hash.
          type: string
        account:
          description: An account's name.
          type: string
        route:
          description: A route pattern.
          type: string
        until:
          description: When the entry ends. Absent if it does not.
          type: string
          format: date-time
        secret:
          description: 'Whether to store only the hash of `client`, which is the default with `names: hashed`. Never in a response.'
          type: boolean
          writeOnly: true
        reason:
          description: A note for operators, of at most 256 bytes. Clients never see it.
          type: string

    RaiseRequest:
      type: object
      required: [limit, until]
      properties:
        limit:
          description: The raised limit, per window of the rule.
          type: integer
          format: int64
          minimum: 1
        burst:
          description: The raised burst of a bucket. Without it, the burst grows in proportion to the limit.
          type: integer
          format: int64
          minimum: 1
        until:
          description: When the raise ends.
          type: string
          format: date-time
        reason:
          description: A note for operators, of at most 256 bytes. Clients never see it.
          type: string

    Raise:
      description: A higher limit for one customer, or for everyone. It has exactly one of `client`, `account`, `ip` and `everyone`.
      type: object
      required: [rule, limit, until]
      properties:
        subject: {$ref: '#/components/schemas/Subject'}
        client:
          description: A client's key, or its hash.
          type: string
        account: {type: string}
        ip:
          description: An IP address. An IPv6 address stands for its whole /64.
          type: string
        everyone:
          description: The raise applies to all clients of a limit in code.
          type: boolean
        rule:
          description: The name of a rule, of a rule's `counter`, or of a limit in code.
          type: string
        limit: {type: integer, format: int64}
        burst: {type: integer, format: int64}
        until: {type: string, format: date-time}
        reason: {type: string}
        author:
          description: Who has made the raise, and from which address.
          type: string
        entry:
          description: The raise's name in `/v1/raises/{entry}`. Only in the list of raises and in a lookup.
          type: string
        etag:
          description: The raise's entity tag for `If-Match`, with its quotes. Only in the list of raises and in a lookup.
          type: string

    Tier:
      description: A named set of rules, such as a pricing plan.
      type: object
      additionalProperties: false
      required: [rules]
      properties:
        rules:
          description: The rules of the tier.
          type: array
          items: {$ref: '#/components/schemas/Rule'}
          maxItems: 1000

    TierChange:
      description: A whole tier, or one rule to set in it.
      oneOf:
        - $ref: '#/components/schemas/Tier'
        - $ref: '#/components/schemas/Rule'

    Client:
      description: A client's entry.
      type: object
      additionalProperties: false
      properties:
        tier:
          description: The client's tier.
          type: string
        account:
          description: The client's account, whatever its requests name.
          type: string
        secret:
          description: 'Whether to store the entry under a hash of the key. That needs `names: hashed`, and is then the default in the admin API.'
          type: boolean
        billing_day:
          description: The day on which the client's `month` windows start. In a shorter month, they start on the last day.
          type: integer
          format: int64
          minimum: 1
          maximum: 31
        overrides:
          description: The fields of the tier's rules that differ for this client, by the name of the rule.
          type: object
          additionalProperties: {$ref: '#/components/schemas/Override'}
        rules:
          description: The client's own rules.
          type: array
          items: {$ref: '#/components/schemas/Rule'}
          maxItems: 1000

    Account:
      description: An account's entry.
      type: object
      additionalProperties: false
      properties:
        tier:
          description: The account's tier.
          type: string
        billing_day:
          description: As for a client.
          type: integer
          format: int64
          minimum: 1
          maximum: 31
        overrides:
          description: As for a client, for rules that count by `account`.
          type: object
          additionalProperties: {$ref: '#/components/schemas/Override'}

    EntryPatch:
      description: >-
        A JSON merge patch (RFC 7396) for a `Client` or an `Account`. An override with `until` is short for its
        `temporary`, so it leaves a permanent override alone.
      type: object
      minProperties: 1
      example: {tier: pro}

    Outcome:
      description: The result of a `PATCH` or a dry run.
      type: object
      required: [dry_run, entity, created, changes, effects, warnings]
      properties:
        dry_run: {description: Nothing was changed., type: boolean}
        entity: {description: The resource under its stored name., type: string, example: account/acme}
        created: {description: The resource did not exist before., type: boolean}
        etag: {description: The new ETag. Absent after a deletion and for a dry run., type: string}
        body: {description: The resource after the change. Absent if it is gone., type: object}
        changes: {description: The fields that differ., type: array, items: {type: string}}
        effects: {description: How the limits of customers change., type: array, items: {type: string}}
        warnings: {description: Consequences that may be unintended., type: array, items: {type: string}}
        unconfirmed: {description: As the header `Ringlimit-Unconfirmed`., type: boolean}
        unreached_nodes: {description: As the header `Ringlimit-Unreached-Nodes`., type: array, items: {type: string}}

    Override:
      description: Changes some fields of a rule for one client or account, which keeps the rule's counter.
      type: object
      additionalProperties: false
      properties:
        until:
          description: When the override ends.
          type: string
          format: date-time
        temporary:
          description: Another override, which must have `until`. It applies on top of this permanent one until then.
          type: object
        limit:
          description: The client's limit.
          type: integer
          format: int64
          minimum: 0
          maximum: 9007199254740991
        window: {$ref: '#/components/schemas/Window'}
        timezone: {$ref: '#/components/schemas/Timezone'}
        burst: {$ref: '#/components/schemas/Burst'}
        estimate:
          description: The units to hold for a request whose cost is known only later.
          type: integer
          format: int64
          minimum: 1
        on_failure: {$ref: '#/components/schemas/OnFailure'}
        durability: {$ref: '#/components/schemas/Durability'}

    Algorithm:
      description: How the limit is counted.
      type: string
      enum: [token_bucket, leaky_bucket, fixed_window, sliding_window, sliding_window_log, sliding_window_counter, concurrency]

    Window:
      description: A duration such as `500ms`, `24h` or `7d`. A `fixed_window` also accepts `day`, `week` (from Monday), `month` and `year`.
      type: string

    Timezone:
      description: The IANA time zone in which a calendar period starts. The default is UTC.
      type: string

    Burst:
      description: The size of a token bucket (default `limit`), or the queue length of a leaky bucket (default 0).
      type: integer
      format: int64
      minimum: 0

    OnFailure:
      description: >-
        What happens if the owner of the counter does not answer. `local` decides from the counter's replica, `allow`
        fails open, and `deny` fails closed. While the owner is only slow, `allow` still denies a client that is known
        to be over its limit. The default is `local`.
      type: string
      enum: [local, allow, deny]

    Durability:
      description: How much of a count a crash may lose. See docs/guarantees.md. The default is `auto`.
      type: string
      enum: [auto, async, sync, disk, none]

    Rule:
      description: >-
        One limit. A rule needs `algorithm`, `limit` and a window, unless it is `unlimited`. A `concurrency` rule has
        no window. See docs/reference/rules.md.
      type: object
      additionalProperties: false
      properties:
        name:
          description: >-
            The name in decisions, headers and metrics. It is unique within the tier or client. Only a single rule in
            a `PUT` may omit it.
          type: string
          maxLength: 128
        route_pattern:
          description: The routes that the rule applies to, such as `GET /v1/users/{id}`. The default is all routes.
          type: string
        by:
          description: >-
            What the rule counts by. Each item is `client`, `account`, `ip`, `route`, `attribute NAME` or `everyone`.
            The default is `[client]`.
          type: array
          items: {type: string}
          minItems: 1
          maxItems: 8
        algorithm: {$ref: '#/components/schemas/Algorithm'}
        limit:
          description: The units allowed per window, or the number of concurrent requests. 0 denies everything.
          type: integer
          format: int64
          minimum: 0
          maximum: 9007199254740991
        window: {$ref: '#/components/schemas/Window'}
        window_s:
          description: The window in seconds, as an alternative to `window`.
          type: integer
          format: int64
          minimum: 1
          writeOnly: true
        timezone: {$ref: '#/components/schemas/Timezone'}
        starts:
          description: When the windows of a `fixed_window` start. The default is `clock`.
          type: string
          enum: [clock, first_request]
        block_for:
          description: A duration such as `1h`. The rule's first denial blocks the client for this long.
          type: string
        burst: {$ref: '#/components/schemas/Burst'}
        delay:
          description: Whether a `leaky_bucket` delays requests. The default is true.
          type: boolean
        count:
          description: With `requests`, each request counts as 1 regardless of its cost. The default is `cost`.
          type: string
          enum: [cost, requests]
        costs:
          description: The cost of each route pattern. It multiplies a request's own cost.
          type: object
          additionalProperties: {type: integer, minimum: 1, maximum: 1000000}
        estimate:
          description: The units to hold for a request whose cost is known only later.
          type: integer
          format: int64
          minimum: 1
        on_failure: {$ref: '#/components/schemas/OnFailure'}
        durability: {$ref: '#/components/schemas/Durability'}
        scope:
          description: With `global`, all regions share the limit. The default is `region`.
          type: string
          enum: [region, global]
        on_missing:
          description: What happens if the request lacks a value that the rule counts by. The default is `skip`.
          type: string
          enum: [skip, deny]
        retry_jitter:
          description: Whether `Retry-After` includes a random extra wait. The default is `full`.
          type: string
          enum: [full, none]
        priority:
          description: Among rules with the same precedence, the highest priority wins. The default is 0.
          type: integer
          format: int64
          minimum: -1000000
          maximum: 1000000
        counter:
          description: Rules with the same counter name, algorithm and `by` share their counters across tiers.
          type: string
        always:
          description: Makes the rule apply in addition to the rule that takes precedence.
          type: boolean
        unlimited:
          description: Allows every request that the rule matches.
          type: boolean
        shadow:
          description: Makes the rule a dry run, which counts but never denies.
          type: boolean

    Domain:
      description: Limits in the format of Envoy's rate limit service. See docs/envoy.md.
      type: object
      additionalProperties: false
      properties:
        domain:
          description: The name of the domain. If present, it must match the path.
          type: string
          writeOnly: true
        descriptors:
          description: The top-level descriptors.
          type: array
          items: {$ref: '#/components/schemas/Descriptor'}

    Descriptor:
      description: Matches one entry of a descriptor that Envoy sends.
      type: object
      additionalProperties: false
      required: [key]
      properties:
        key:
          description: The key to match.
          type: string
        value:
          description: The value to match, which may contain `*`. Without it, each value gets its own counter.
          type: string
        rate_limit: {$ref: '#/components/schemas/DescriptorLimit'}
        descriptors:
          description: The descriptors that match the next entry.
          type: array
          items: {$ref: '#/components/schemas/Descriptor'}
        shadow_mode:
          description: Makes the limit a dry run.
          type: boolean
        quota_mode:
          description: Denies a request only if all of its limits in quota mode are exceeded.
          type: boolean
        share_threshold:
          description: Makes all values that match a wildcard share one counter.
          type: boolean
        detailed_metric:
          description: Adds the request's values at all levels to metric names.
          type: boolean
        value_to_metric:
          description: Adds the request's value at this level to metric names.
          type: boolean
        metadata:
          description: Arbitrary data that Envoy mode can return as dynamic metadata.
          type: object
          additionalProperties: true

    DescriptorLimit:
      description: The limit of a descriptor. The default algorithm is `fixed_window`.
      type: object
      additionalProperties: false
      properties:
        name:
          description: The name by which `replaces` refers to this limit.
          type: string
        requests_per_unit:
          description: The number of requests allowed. Absent means 0.
          type: integer
          format: int64
          minimum: 0
          maximum: 4294967295
        unit:
          description: The length of the window.
          type: string
          enum: [second, minute, hour, day, week, month, year]
        unit_multiplier:
          description: Makes the window this many units long.
          type: integer
          format: int64
          minimum: 1
        unlimited:
          description: Allows every request.
          type: boolean
        replaces:
          description: Other limits of the same request that this limit replaces.
          type: array
          items: {$ref: '#/components/schemas/ReplacedLimit'}
        algorithm: {$ref: '#/components/schemas/Algorithm'}
        window: {$ref: '#/components/schemas/Window'}
        timezone: {$ref: '#/components/schemas/Timezone'}
        burst: {$ref: '#/components/schemas/Burst'}
        on_failure: {$ref: '#/components/schemas/OnFailure'}
        durability: {$ref: '#/components/schemas/Durability'}
        overdraft:
          description: Whether a denied call still counts against this limit. The default is `auto`.
          type: string
          enum: [auto, always, never]
        estimate:
          description: The units to hold for a request whose cost is known only later.
          type: integer
          format: int64
          minimum: 1
        longest:
          description: How long a request may keep its hold, from `1s` to `24h`.
          type: string

    ReplacedLimit:
      description: Refers to another limit.
      type: object
      additionalProperties: false
      required: [name]
      properties:
        name:
          description: The name of the limit.
          type: string

    Regions:
      description: The regions that share global limits, by name. See docs/reference/regions.md.
      type: object
      additionalProperties: {$ref: '#/components/schemas/Region'}
      maxProperties: 16

    Region:
      description: A cluster that shares global limits.
      type: object
      additionalProperties: false
      properties:
        weight:
          description: The region's relative share of each global limit.
          type: integer
          format: int64
          minimum: 0
          maximum: 1000000
          default: 1
        connect:
          description: The `host:port` addresses of some of its nodes. Required unless the region is `gone`.
          type: array
          items: {type: string}
          maxItems: 16
        gone:
          description: Marks a region that is permanently down.
          type: boolean

    Location:
      description: Where a key is counted, and the decision that a check would get.
      allOf:
        - $ref: '#/components/schemas/BaseDecision'
        - type: object
          required: [key]
          properties:
            key:
              description: The key as it is counted. It may be a hash, or the normalized form of an IP address.
              type: string
            partition:
              description: The ring partition of the counter. Absent if no rule applies, or if the request is in `blocked`.
              type: integer
              format: int64
            owner:
              description: The node that owns the counter. Absent if no rule applies, or if the request is in `blocked`.
              type: string
            tier:
              description: The tier of the rule. Absent if the rule belongs to a client's entry.
              type: string
            exempt:
              description: True if the request is exempt, so that no counter applies. Otherwise it is absent.
              type: boolean
            holders:
              description: The nodes whose requests hold part of the most restrictive limit.
              type: array
              items: {$ref: '#/components/schemas/Holder'}

    Holder:
      description: A node whose requests hold part of a limit.
      type: object
      required: [node, holds, units, oldest_ms]
      properties:
        node:
          description: The ID of the node. It is empty for up to a second, until the node has reported.
          type: string
        holds:
          description: The number of holds.
          type: integer
          format: int64
        units:
          description: The units held.
          type: integer
          format: int64
        oldest_ms:
          description: The age of the oldest hold, in milliseconds.
          type: integer
          format: int64

    Members:
      description: The members of the cluster.
      type: object
      required: [members]
      properties:
        members:
          description: All members including this node, sorted by ID.
          type: array
          items: {$ref: '#/components/schemas/Member'}

    NodeState:
      description: Whether the node is joining the cluster, serving, or handing off its counters before it stops.
      type: string
      enum: [joining, serving, draining, unknown]

    Member:
      description: A node of the cluster.
      type: object
      required: [id, state, addr, peer, gossip, owner, boot, rules_version, rules_digest, version, rules_file,
        secrets]
      properties:
        id:
          description: The name of the node.
          type: string
        state: {$ref: '#/components/schemas/NodeState'}
        addr:
          description: The address of its HTTP API. Empty if it has none.
          type: string
        peer:
          description: The address at which other nodes call it.
          type: string
        gossip:
          description: The address at which other nodes join it.
          type: string
        owner:
          description: False if the node only forwards checks and owns no counters.
          type: boolean
        zone:
          description: The node's availability zone, rack or host, in lowercase. Absent if the node has no zone.
          type: string
        boot:
          description: An ID that changes each time the node starts.
          type: string
        rules_version:
          description: The version of the latest rule change that the node has seen.
          type: integer
          format: int64
        rules_digest:
          description: A hash of the node's active rules. Empty if it has none.
          type: string
        version:
          description: The version of ringlimit. Empty if the node does not report it.
          type: string
        rules_file:
          description: A hash of the node's rule file, `none`, or `broken`. Empty if the node does not report it.
          type: string
        secrets:
          description: The IDs of the cluster secrets that the node accepts, newest first.
          type: array
          items: {type: string}
          maxItems: 4

    Ring:
      description: The ring partitions as one node sees them.
      type: object
      required: [node, fingerprint, members, phases, incoming, outgoing, unguarded, partitions]
      properties:
        node:
          description: The node that you called.
          type: string
        fingerprint:
          description: Equal on nodes that agree on the owner of every counter.
          type: string
        members:
          description: The nodes in the ring, which are those that serve and own counters.
          type: array
          items: {type: string}
        phases:
          description: The number of partitions in each phase on this node.
          type: object
          additionalProperties: {type: integer, format: int64}
        incoming:
          description: The number of partitions that this node owns but has not received yet.
          type: integer
          format: int64
        outgoing:
          description: The number of partitions that this node has not finished handing off.
          type: integer
          format: int64
        unguarded:
          description: The number of partitions on this node that have no complete replica. If there are several zones, a replica in the owner's zone does not count.
          type: integer
          format: int64
        partitions:
          description: All partitions.
          type: array
          items: {$ref: '#/components/schemas/Partition'}

    Partition:
      description: One ring partition.
      type: object
      required: [partition, phase, owner, holder, standby, copied, seeded]
      properties:
        partition:
          description: The number of the partition.
          type: integer
          format: int64
        phase:
          description: >-
            Whether this node does not have the partition, is receiving it, has it, or has sent it and awaits
            confirmation.
          type: string
          enum: [none, acquiring, holding, released]
        owner:
          description: The node that should have the partition. Empty while no node serves.
          type: string
        holder:
          description: The node that has the partition. Empty if this node does not know.
          type: string
        standby:
          description: The node that has the replica. Empty unless this node has the partition.
          type: string
        copied:
          description: Whether this node has a replica of the partition.
          type: boolean
        seeded:
          description: Whether the replica on `standby` is complete.
          type: boolean

    Restored:
      description: The result of a restore.
      type: object
      required: [created, rule_changes, counters, expired]
      properties:
        created:
          description: When the backup was taken.
          type: string
          format: date-time
        rule_changes:
          description: The number of changes to the rules.
          type: integer
        counters:
          description: The number of merged counters.
          type: integer
        expired:
          description: The number of counters that have ended since.
          type: integer
        dry_run: {type: boolean, description: 'Nothing was changed, so `rule_changes` is 0.'}
        partial: {type: string, description: Why the backup may lack counters.}
        repeated: {type: boolean, description: The cluster has restored this backup before.}
        added: {type: integer, description: The number of items of the rules that the cluster did not have.}
        replaced: {type: array, items: {type: string}, description: 'The items that the cluster had in another form, such as `tier/free`.'}
        skipped: {type: array, items: {type: string}, description: 'The items that differ from the backup, but were left alone.'}
        banned: {type: array, items: {type: string}, maxItems: 100, description: 'The first entries that the restore bans anew or for longer, such as `client=mallory`. Accounts and keys come before IP addresses.'}
        more_banned: {type: integer, description: The number of further entries that the restore bans.}
        effects: {type: array, items: {type: string}, description: What the change of the rules means for clients.}
        warnings: {type: array, items: {type: string}, description: 'The effects that are probably not intended, and a warning if no other node has confirmed the restore.'}

    Begun:
      description: The cluster that has started.
      type: object
      required: [node, members]
      properties:
        node:
          description: The node that you called.
          type: string
        members:
          description: The IDs of all members that the node knows.
          type: array
          items: {type: string}

    LookupRequest:
      description: A client, described as in a check.
      type: object
      additionalProperties: false
      properties:
        key:
          description: The client's key. Leave it out to look up the attribute `account`.
          type: string
        ip: {$ref: '#/components/schemas/IP'}
        tier: {$ref: '#/components/schemas/TierName'}
        route: {$ref: '#/components/schemas/Route'}
        attributes: {$ref: '#/components/schemas/Attributes'}
        literal: {$ref: '#/components/schemas/LiteralKey'}
        search:
          description: A key, an account, an IP address, or the value of an attribute or of Envoy's descriptors, in place of `key`.
          type: string
        subject: {$ref: '#/components/schemas/Subject'}

    Lookup:
      description: What an operator can see of one client.
      type: object
      required: [time, key, tier, blocks, limits, omitted, commands]
      properties:
        time:
          description: The time of the lookup.
          type: string
          format: date-time
        key:
          description: The key that is counted.
          type: string
        hash:
          description: The name under which a secret key is counted.
          type: string
        hidden_name:
          description: The name that stands for the key in the rules and in the history, if the node hides the key.
          type: string
        tier:
          description: The client's tier.
          type: string
        account:
          description: The client's account.
          type: string
        account_tier:
          description: The account's tier.
          type: string
        entry:
          description: The name of the client's entry, if it has one.
          type: string
        exempt:
          description: The client is exempt on all routes.
          type: boolean
        blocks:
          description: The entries of `blocked` that match the client on any route.
          type: array
          items: {$ref: '#/components/schemas/ClientBlock'}
        limits:
          description: The client's limits, including shadow rules.
          type: array
          items: {$ref: '#/components/schemas/ClientLimit'}
        omitted:
          description: The rules that count by a value which the request lacks.
          type: array
          items: {$ref: '#/components/schemas/OmittedRule'}
        commands:
          description: The commands that reset or unblock the client.
          type: array
          items: {$ref: '#/components/schemas/Command'}
        incomplete:
          description: Counters may be missing, for example because an owner did not answer.
          type: boolean
        listed_as:
          description: The names by which the lists of denied clients may refer to the client.
          type: array
          items: {type: string}
        subject: {$ref: '#/components/schemas/Subject'}
        known:
          description: The customer has usage, an entry or a ban.
          type: boolean
        also:
          description: Other customers with the same name.
          type: array
          items: {$ref: '#/components/schemas/Subject'}
        plan_unknown:
          description: The rules give the customer no tier, and its usage fits several. `limits` has the figures for each.
          type: boolean
        state:
          description: What the next request gets. With `partly_denied`, only some routes, models or tiers are denied.
          type: string
          enum: [allowed, denied, partly_denied, unknown]
        state_text:
          description: Says in whole sentences why the state is `unknown`.
          type: string
        can_ban:
          description: A ban of `subject` would deny its requests.
          type: boolean
        ban_entry:
          description: With `can_ban`, the name under `/v1/blocked` of the ban of `subject`, whether or not that ban exists.
          type: string
        ban_refusal:
          description: Without `can_ban`, says why in whole sentences.
          type: string
        can_reset:
          description: A reset of `subject` without a rule would clear something.
          type: boolean
        reasons:
          description: Every known cause of denials.
          type: array
          items: {$ref: '#/components/schemas/DenialReason'}
        billing_day: {type: integer, format: int64}
        account_billing_day: {type: integer, format: int64}
        overrides:
          description: The overrides of the key and of its account that have not ended.
          type: array
          items: {$ref: '#/components/schemas/CustomerOverride'}
        raises:
          description: The raises of the key, its account and its address that have not ended, and the raises for everyone of its limits in code.
          type: array
          items: {$ref: '#/components/schemas/Raise'}
        keys:
          description: The first 100 keys whose entries name the account. Only with `search` or `subject`.
          type: array
          items: {$ref: '#/components/schemas/Subject'}
        key_count: {type: integer, format: int64}
        denials:
          description: The customer's denials in the last minute. Only with `search` or `subject`.
          type: array
          items: {$ref: '#/components/schemas/TopClient'}
        denials_incomplete:
          description: Denials may be missing, because a node did not answer or had too many denials to remember all of them.
          type: boolean
        changes:
          description: The customer's items of the history, newest first. Only with `search` or `subject`.
          type: array
          items: {$ref: '#/components/schemas/Change'}
        shown_as:
          description: The name of `subject` to show to people. It is a hidden name if the key may be a credential. Only with `search` or `subject`.
          type: string
        aliases:
          description: The hidden names that entries, lists and the history may have in place of the key. Only with `search` or `subject`.
          type: array
          items: {type: string}

    Subject:
      description: A customer.
      type: object
      additionalProperties: false
      required: [kind]
      properties:
        kind: {type: string, enum: [key, account, address, attribute, descriptor]}
        name:
          description: May be the hash of a key. An attribute is written like `org=acme`. A descriptor is written like `plan=free,user=ann`, or is one of its values. In a list of clients, it is absent if the node's settings hide the key.
          type: string

    DenialReason:
      description: One cause for which requests of a customer are denied.
      type: object
      required: [kind, text]
      properties:
        kind: {type: string, enum: [ban, used_up, in_use, blocked, missing]}
        text: {type: string, description: Whole sentences.}
        rule: {type: string}
        until: {type: string, format: date-time}

    CustomerOverride:
      description: An override of a key or an account.
      type: object
      required: [of, rule, text]
      properties:
        of: {$ref: '#/components/schemas/Subject'}
        rule: {type: string}
        limit: {type: integer, format: int64}
        text: {type: string, description: All that the override changes.}
        until: {type: string, format: date-time, description: Absent if the override is permanent.}
        etag: {type: string, description: 'The ETag of the entry of the key or account, for `If-Match`.'}

    CustomerReset:
      description: All limits of a customer, or the one that `rule`, `tier` and `by` select.
      type: object
      additionalProperties: false
      required: [subject]
      properties:
        subject: {$ref: '#/components/schemas/Subject'}
        rule: {type: string, description: The `name` of a limit in the lookup.}
        tier: {type: string}
        by: {type: object, additionalProperties: {type: string}}
        dry_run: {type: boolean, description: Only report what the reset would do.}

    RaiseTarget:
      description: The customer and the rule that a raise of a limit names.
      type: object
      required: [subject, rule, entry]
      properties:
        subject: {$ref: '#/components/schemas/Subject'}
        rule: {type: string}
        entry: {description: 'The name of the raise under `/v1/raises`, whether or not it exists.', type: string}

    CustomerResetReport:
      description: What a reset has done, or would do.
      type: object
      required: [cleared, notes]
      properties:
        dry_run: {type: boolean}
        cleared:
          description: The limits that had usage or a block, as they were before.
          type: array
          items: {$ref: '#/components/schemas/ClientLimit'}
        notes:
          description: Whole sentences, for example that a ban remains.
          type: array
          items: {type: string}

    ClientBlock:
      description: An entry of `blocked`.
      type: object
      properties:
        subject: {$ref: '#/components/schemas/Subject'}
        etag:
          description: The entry's entity tag with its quotes, for `If-Match`.
          type: string
        ip:
          description: The blocked address or network.
          type: string
        client:
          description: The blocked key, or its hash.
          type: string
        account:
          description: The blocked account.
          type: string
        route:
          description: The pattern of the blocked routes.
          type: string
        until:
          description: When the block ends.
          type: string
          format: date-time
        entry:
          description: The entry's name in `/v1/blocked/{entry}`.
          type: string
        reason: {type: string}
        source:
          description: '`manual` if any of the bans of the entry was made by hand.'
          type: string
          enum: [manual, list, rule_file]

    ClientLimit:
      description: One limit of a client.
      type: object
      required: [rule, name, listed_as, state, limit, used, remaining]
      properties:
        rule:
          description: The rule, as `tier/name`.
          type: string
        name:
          description: The name of the rule.
          type: string
        origin:
          description: Where the limit is defined.
          type: string
          enum: [rules, code, envoy]
        can_reset:
          description: The limit has usage or a block. To clear it, send `reset` to `/v1/lookup/reset`.
          type: boolean
        reset: {$ref: '#/components/schemas/CustomerReset'}
        can_raise:
          description: A raise of the customer and the rule in `raise` would apply to the limit.
          type: boolean
        raise: {$ref: '#/components/schemas/RaiseTarget'}
        of_account:
          description: The account's keys share the counter.
          type: boolean
        own:
          description: The rule is in the client's entry.
          type: boolean
        route_pattern:
          description: The rule's pattern.
          type: string
        shadow:
          description: The rule is not enforced.
          type: boolean
        listed_as:
          description: The counter's name in the lists of denied clients.
          type: string
        state:
          description: |
            Whether the limit allows a request. With `unavailable`, the owner did not answer and the figures mean nothing.
            With `inactive`, the customer's plan does not have the limit.
          type: string
          enum: [open, used_up, in_use, blocked, unavailable, inactive]
        limit:
          description: The limit. For a bucket, its size.
          type: integer
          format: int64
        used:
          description: The units that are not available, including held and leased units. At most `limit`.
          type: integer
          format: int64
        remaining:
          description: The units that the client can take now.
          type: integer
          format: int64
        reset_at:
          description: When all charges so far will have expired.
          type: string
          format: date-time
        in_use:
          description: The part of `used` that running requests hold.
          type: integer
          format: int64
        shared:
          description: The rule counts all clients together.
          type: boolean
        region_share:
          description: This region's part of a global limit. If present, `used` and `remaining` cover only this part.
          type: integer
          format: int64
        retry_at:
          description: When a denial ends, if that is known.
          type: string
          format: date-time
        tier:
          description: Present if the limit applies only to requests that name this tier.
          type: string
        over:
          description: The units that are used beyond `limit`, for example after a request cost more than was left.
          type: integer
          format: int64
        subject: {$ref: '#/components/schemas/Subject'}
        by:
          description: The other values that the rule counts by.
          type: object
          additionalProperties: {type: string}
        terms:
          description: The rule as text, such as `100 per 1m, token_bucket`.
          type: string
        rate:
          description: The rule's limit, if it is a bucket of another size.
          type: integer
          format: int64

    OmittedRule:
      description: A rule whose counter the lookup cannot name.
      type: object
      required: [name, needs]
      properties:
        shadow: {type: boolean, description: The rule is not enforced.}
        name:
          description: The name of the rule.
          type: string
        needs:
          description: The missing value, such as `ip`.
          type: string

    Command:
      description: A command that helps a client.
      type: object
      required: [purpose, line]
      properties:
        purpose:
          description: What the command does.
          type: string
        line:
          description: The command, quoted for a shell.
          type: string

    Session:
      description: The caller, and after a `POST` its new sessions. Send a session as a bearer token.
      type: object
      required: [role, signed_in]
      properties:
        name:
          description: The name of the token or certificate.
          type: string
        role:
          description: What the caller may do.
          type: string
          enum: [read, support, full]
        signed_in:
          description: Whether the caller has sent a valid token or session.
          type: boolean
        full_token:
          description: Whether the caller has the role `full`, or the support session of a token with that role.
          type: boolean
        session:
          description: A session with the role `read`, for a week.
          type: string
        support_session:
          description: A session with the role `support`, for 12 hours. A `read` token gets none.
          type: string

    Top:
      description: The clients that were denied or near a limit in the last minute.
      type: object
      required: [time, refused, near, rules, estimated, missing]
      properties:
        time:
          description: The time on the node that you called.
          type: string
          format: date-time
        refused:
          description: The denied clients, most denials first.
          type: array
          items: {$ref: '#/components/schemas/TopClient'}
        near:
          description: The clients that were not denied but have less than a fifth of a limit left, lowest first.
          type: array
          items: {$ref: '#/components/schemas/TopClient'}
        rules:
          description: The activity of each rule. Rules that affect the most clients come first.
          type: array
          items: {$ref: '#/components/schemas/RuleActivity'}
        refused_truncated:
          description: True if more clients were denied than `refused` lists. It has room for 100 clients, and for 100 more of dry runs.
          type: boolean
        near_truncated:
          description: The same for `near`.
          type: boolean
        estimated:
          description: True if there were too many denials or clients to count exactly.
          type: boolean
        missing:
          description: The members whose counts are not included.
          type: array
          items: {type: string}
        region: {$ref: '#/components/schemas/RegionStatus'}

    Status:
      description: The status of the cluster.
      allOf:
        - $ref: '#/components/schemas/Top'
        - type: object
          required: [cluster, node, problems, nodes, traffic, departures, history]
          properties:
            cluster:
              description: The name of the cluster.
              type: string
            node:
              description: The node that you called.
              type: string
            kind:
              description: >-
                The kind of cluster, according to the settings of the node that you called. A fixed cluster waits for a
                quorum. An elastic cluster is scaled by a platform, and needs no quorum.
              type: string
              enum: [fixed, elastic]
            problems:
              description: The current problems, most severe first.
              type: array
              items: {$ref: '#/components/schemas/ClusterProblem'}
            nodes:
              description: The members.
              type: array
              items: {$ref: '#/components/schemas/NodeStatus'}
            traffic:
              description: The decisions in each 5-second interval of up to ten minutes, oldest first.
              type: array
              items: {$ref: '#/components/schemas/Counts'}
            departures:
              description: The members that have left or were lost, newest first.
              type: array
              items: {$ref: '#/components/schemas/Departure'}
            history:
              description: The latest rule changes, newest first.
              type: array
              items: {$ref: '#/components/schemas/Change'}
            resets:
              description: The latest resets through the admin API, newest first.
              type: array
              items: {$ref: '#/components/schemas/Change'}

    History:
      description: Recent rule changes.
      type: object
      required: [history]
      properties:
        history:
          description: The latest rule changes, newest first.
          type: array
          items: {$ref: '#/components/schemas/Change'}
        resets:
          description: The latest resets through the admin API, newest first.
          type: array
          items: {$ref: '#/components/schemas/Change'}

    ClusterProblem:
      description: Something that an operator should know.
      type: object
      required: [severity, text, advice, nodes]
      properties:
        severity:
          description: >-
            A `critical` problem means that limits are not enforced as promised. A `warning` needs attention. A
            `notice` is only information.
          type: string
          enum: [critical, warning, notice]
        text:
          description: What is wrong.
          type: string
        advice:
          description: What to do.
          type: string
        nodes:
          description: The affected nodes.
          type: array
          items: {type: string}

    NodeStatus:
      description: The report of one member.
      type: object
      required: [id, state, version, partitions, ring, rules, rules_file, counters, bytes, max_bytes, acquiring,
        unguarded, fenced, disk_failing, leases, holds, held, latest]
      properties:
        id:
          description: The name of the node.
          type: string
        state: {$ref: '#/components/schemas/NodeState'}
        version:
          description: The version of ringlimit.
          type: string
        zone:
          description: The node's availability zone, rack or host, in lowercase. Absent if the node has no zone.
          type: string
        partitions:
          description: The number of ring partitions that the node owns.
          type: integer
          format: int64
        silent:
          description: Why the node sent no report. If present, the following fields are empty.
          type: string
        started:
          description: When the node started.
          type: string
          format: date-time
        waiting:
          description: What the node is waiting for, if it is not serving.
          type: string
        warnings:
          description: The warnings that `/readyz` also shows.
          type: array
          items: {type: string}
        ring:
          description: The fingerprint of the node's ring.
          type: string
        rules:
          description: A hash of the node's active rules.
          type: string
        rules_file:
          description: The state of the node's rule file. Empty if it has none.
          type: string
          enum: [applied, waiting, broken, '']
        rules_file_error:
          description: Why the node refused a rule file that is valid in itself.
          type: string
        counters:
          description: The number of counters.
          type: integer
          format: int64
        bytes:
          description: The memory that the counters use.
          type: integer
          format: int64
        max_bytes:
          description: The value of `bytes` at which the node refuses new counters. It is below the `memory` setting, because the node keeps room to take over from a failed node or zone.
          type: integer
          format: int64
        full:
          description: True if the node has refused a new counter within about the last minute, because its memory is full. Otherwise the field is absent.
          type: boolean
        acquiring:
          description: The number of partitions that the node owns but has not received yet.
          type: integer
          format: int64
        unguarded:
          description: The number of partitions on the node that have no complete replica. If there are several zones, a replica in the owner's zone does not count.
          type: integer
          format: int64
        fenced:
          description: Whether the node has stopped deciding as an owner because it may have been replaced.
          type: boolean
        network:
          description: The faults between this node and the other members. It is missing if there are none.
          type: object
          properties:
            waits_for:
              description: The silent members, during a split wait.
              type: array
              items: {type: string}
            wait_seconds:
              description: The time that is left of the split wait.
              type: integer
              format: int64
            withdrawn:
              description: Whether the node has given up its counters because of broken links.
              type: boolean
            relayed:
              description: Members whose peer ports the node reaches only through other nodes.
              type: array
              items: {type: string}
            unreachable:
              description: Living members whose peer ports the node does not reach at all.
              type: array
              items: {type: string}
            no_gossip:
              description: Members that answer on their peer ports, but not on their gossip ports.
              type: array
              items: {type: string}
            no_udp:
              description: Members whose UDP packets do not arrive.
              type: array
              items: {type: string}
        disk_failing:
          description: Whether writes to the data directory are failing.
          type: boolean
        leases:
          description: The number of counters from which the node leases units.
          type: integer
          format: int64
        holds:
          description: The number of holds that the node's own requests have, one for each limit.
          type: integer
          format: int64
        held:
          description: The number of holds on the counters that the node owns.
          type: integer
          format: int64
        unauthorized:
          description: Requests in the last minute that the node rejected for their token or certificate.
          type: integer
          format: int64
        caller_mistakes:
          description: |
            Connections and requests of misconfigured callers in the last minute. The keys are `plain_to_tls`,
            `tls_to_plain`, `failed_handshake`, `unused_tls`, `wrong_port`, `wrong_path`, `untrusted_proxy`,
            `missing_key`, `missing_route` and `invalid_header`.
          type: object
          additionalProperties: {type: integer, format: int64}
        settle_lost:
          description: When the node last dropped a settled cost because no owner accepted it.
          type: string
          format: date-time
        region: {$ref: '#/components/schemas/RegionStatus'}
        latest: {$ref: '#/components/schemas/Counts'}

    Counts:
      description: Numbers of decisions. A request with two limits counts twice.
      type: object
      required: [allowed, denied, shadow_denied, fallback]
      properties:
        allowed:
          description: Decisions that allowed a request.
          type: integer
          format: int64
        denied:
          description: Decisions that denied a request.
          type: integer
          format: int64
        shadow_denied:
          description: Denials by shadow rules, which were not enforced.
          type: integer
          format: int64
        fallback:
          description: How many of all decisions `on_failure` made.
          type: integer
          format: int64
        leased:
          description: How many of the allowed decisions used a lease.
          type: integer
          format: int64

    TopClient:
      description: One client under one rule.
      type: object
      required: [client, rule, count, since, last, limit, remaining]
      properties:
        client:
          description: The value that the rule counts by, such as a key or an IP address.
          type: string
        rule:
          description: The rule, as `tier/name`.
          type: string
        shadow:
          description: Whether the rule is a dry run.
          type: boolean
        count:
          description: The number of denials, or of allowed requests near the limit.
          type: integer
          format: int64
        since:
          description: When these events began. A pause of a minute resets this time.
          type: string
          format: date-time
        last:
          description: When the latest event happened.
          type: string
          format: date-time
        limit:
          description: The size of the limit.
          type: integer
          format: int64
        remaining:
          description: The units that remained at the latest event.
          type: integer
          format: int64
        reason: {$ref: '#/components/schemas/Reason'}
        subject: {$ref: '#/components/schemas/Subject'}

    RuleActivity:
      description: What one rule did in the last minute.
      allOf:
        - $ref: '#/components/schemas/Counts'
        - type: object
          required: [rule, limit, refused_clients, near_clients]
          properties:
            rule:
              description: The rule, as `tier/name`.
              type: string
            limit:
              description: The limit as text for people. Empty unless exactly one enforced rule has this name.
              type: string
            clients:
              description: Whose own rule this is, such as `acme, beta` or `12 clients`. Absent for a tier's rule.
              type: string
            refused_clients:
              description: The number of clients that were denied.
              type: integer
              format: int64
            near_clients:
              description: The number of clients that were near the limit but not denied.
              type: integer
              format: int64
            shadow_limit:
              description: The dry run with this name, as text for people.
              type: string
            shadow_clients:
              description: The number of clients that the dry run would have denied. `refused_clients` does not count them.
              type: integer
              format: int64
            raise:
              description: >-
                Present for an enforced limit in code that a raise for everyone would change. The numbers are those in the
                code, without any raise. If they differ between clients, they are the numbers that most clients have.
              type: object
              required: [entry, limit]
              properties:
                entry:
                  description: The name of the raise for everyone.
                  type: string
                limit:
                  description: The limit.
                  type: integer
                  format: int64
                burst:
                  description: The burst, if it differs from the limit.
                  type: integer
                  format: int64

    RegionStatus:
      description: >-
        The state of global limits. Absent if the cluster is not a region. For the whole cluster, each link shows the
        worst state that any node reports.
      type: object
      required: [name, borrowing, links]
      properties:
        name:
          description: The name of this region.
          type: string
        borrowing:
          description: The number of counters for which this region borrows units.
          type: integer
          format: int64
        links:
          description: The connections to the other regions.
          type: array
          items: {$ref: '#/components/schemas/RegionLink'}
        waits_for:
          description: The regions that do not have the latest list of regions yet.
          type: array
          items: {type: string}
        disagreements:
          description: Global limits that differ in other regions. A node reports up to five for each region.
          type: array
          items: {$ref: '#/components/schemas/Disagreement'}

    Disagreement:
      description: A global limit that is different or missing in one of two regions.
      type: object
      required: [region, rule]
      properties:
        region:
          description: The name of the other region.
          type: string
        entity:
          description: >-
            The tier or client that has the rule, as `tier/NAME` or `client/ID`. Absent if only the other region has
            the rule and withholds the client's ID because it hashes keys.
          type: string
        rule:
          description: The name of the rule.
          type: string
        here:
          description: The limit in this region, in words. Absent if the rule is missing or not global here.
          type: string
        there:
          description: The limit in the other region, in words. Absent if the rule is missing or not global there.
          type: string

    RegionLink:
      description: A connection to another region.
      type: object
      required: [region, up]
      properties:
        region:
          description: The name of the other region.
          type: string
        up:
          description: Whether this region can borrow over the link.
          type: boolean
        round_trip_ms:
          description: The latest round-trip time, in milliseconds.
          type: number
        problem:
          description: Why the link is down.
          type: string

    Departure:
      description: A member that has left or was lost.
      type: object
      required: [time, node, boot, lost]
      properties:
        time:
          description: When it happened.
          type: string
          format: date-time
        node:
          description: The name of the node.
          type: string
        boot:
          description: The boot ID of the node.
          type: string
        lost:
          description: True if the node did not hand off its counters.
          type: boolean

    Change:
      description: One rule change or reset.
      type: object
      required: [time, version, node, lines]
      properties:
        time:
          description: When the change was made.
          type: string
          format: date-time
        version:
          description: The version of the rules after the change, or 0 for a reset.
          type: integer
          format: int64
        node:
          description: The node on which the change was made.
          type: string
        sentence:
          description: Who did what, as text for people. Times in it are in RFC 3339 and UTC.
          type: string
          example: 'ann banned the key mallory until 2027-01-02T10:00:00Z: scraping'
        by:
          description: The admin token or certificate that made the change, and the caller's address.
          type: string
        subjects:
          description: The customers that `lines` name.
          type: array
          items: {$ref: '#/components/schemas/Subject'}
        lines:
          description: What changed, as text for people.
          type: array
          items: {type: string}
