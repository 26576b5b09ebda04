# Settings for golangci-lint v2. `.ci/run lint` applies govet, staticcheck and unused to all code, and the other linters
# to the lines that changed since 0.2.0.
version: "2"

run:
  allow-parallel-runners: true # for example in two checkouts
  relative-path-mode: cfg # the lint step compares the paths with those of git

issues: # show every finding
  max-issues-per-linter: 0
  max-same-issues: 0
  uniq-by-line: false

linters:
  default: standard # errcheck, govet, ineffassign, staticcheck, unused
  enable:
    - bodyclose       # a response body left open holds its connection
    - copyloopvar     # needless copies since Go 1.22
    - errorlint       # errors are wrapped by %w and asserted by errors.As
    - forbidigo       # see below
    - gochecknoinits  # no init: nothing happens on import
    - misspell
    - nilerr          # an error checked, then dropped
    - nolintlint      # a nolint names its linter and its reason
    - unconvert
  settings:
    errcheck:
      exclude-functions:
        - fmt.Fprint
        - fmt.Fprintf
        - fmt.Fprintln
        - (io.Closer).Close
        - (net.Listener).Close
        - (net.Conn).Close
        - (net.PacketConn).Close
        - (*os.File).Close # of files read; those written are closed with an error
        - os.Remove
        - (net/http.ResponseWriter).Write # the client is gone; nobody to tell
        - (*runtime/pprof.Profile).WriteTo
    errorlint:
      comparison: false # == is right where nothing wraps: io.EOF of a decoder, our own on the hot path
    forbidigo:
      analyze-types: true
      forbid:
        - pattern: ^os\.(Getenv|LookupEnv|Environ|ExpandEnv)$
          msg: only cmd reads the environment
        - pattern: ^time\.Sleep$
          msg: wait for the event; in tests use a synctest bubble
    nolintlint:
      require-explanation: true
      require-specific: true
    staticcheck: # the checks of the staticcheck command
      checks: [all, -QF*, -SA9003, -ST1000, -ST1003, -ST1016, -ST1020, -ST1021, -ST1022, -ST1023]
  exclusions:
    generated: disable # govet, staticcheck and unused also check generated code
    rules:
      - path: \.pb\.go$
        linters: [copyloopvar, errcheck, errorlint, forbidigo, gochecknoinits, ineffassign, misspell, nilerr, unconvert]
      - path: ^(cmd/|limiter/open\.go)
        linters: [forbidigo]
        text: only cmd reads the environment
      - path: _test\.go
        linters: [bodyclose, errcheck]
      - path: (_test\.go|^membership/gossip/memnet/)
        linters: [forbidigo]
        text: synctest bubble # inside a bubble Sleep is how virtual time passes

formatters:
  enable: [gofmt]
