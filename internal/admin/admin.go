// Package admin serves the admin API of a node: the dashboard, the cluster's members and ring, the usage of clients,
// metrics, profiles and the rules. The ringlimit command and the dashboard are its clients. Programs that embed a node
// use it through the public package admin.
package admin

import (
	"log/slog"
	"net/http"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/ringlimit/ringlimit/front"
	"github.com/ringlimit/ringlimit/front/httpfront"
	"github.com/ringlimit/ringlimit/internal/admin/dashboard"
	"github.com/ringlimit/ringlimit/internal/front/access"
	"github.com/ringlimit/ringlimit/internal/front/backend"
	"github.com/ringlimit/ringlimit/internal/front/gate"
	"github.com/ringlimit/ringlimit/internal/logging/logqueue"
	"github.com/ringlimit/ringlimit/internal/status"
)

// IgnorePathCaseHeader is set to "true" in all responses of a node that ignores the letter case of
// paths.
const IgnorePathCaseHeader = "Ringlimit-Ignore-Path-Case"

// IPv6PrefixHeader tells in all responses how many bits of an IPv6 address the node puts into a
// key.
const IPv6PrefixHeader = "Ringlimit-Ipv6-Prefix"

// LevelHeader has the [Level] in all responses. Servers of 0.9.0 do not send it. They refuse an unknown path to callers
// without the role full, so only this header tells a missing route from a missing permission.
const LevelHeader = "Ringlimit-Admin-Level"

// Level grows with each release that adds routes.
const Level = 1

// Config configures [Handler]. The first four fields are required.
type Config struct {
	Editor   *Editor // leads to the node, and has the logs
	Identity *httpfront.Identity
	Checker  backend.Node // answers /v1/check, /v1/usage and /v1/reset
	Metrics  http.Handler // serves /metrics

	// MaxRetryWait is that of the HTTP API, for /v1/check.
	MaxRetryWait time.Duration
	// Token is a bearer token with the role full. Without any tokens, everybody who can connect may
	// change rules, so the server should listen on a loopback address only.
	Token []byte
	// NamedTokens, if not nil, returns more tokens, each with a role and a name. It is called for each request.
	NamedTokens func() []access.AdminToken
	// Names are DNS names. A client certificate that TLS has verified, and that has one of them, is as
	// good as a token with the role full. With Names, changes require one of the two.
	Names []string
	// Private requires the token for everything but /metrics and the dashboard's files. Use it if other machines can
	// connect, also through a proxy: profiles and keys are not for everybody. Otherwise requests without
	// a token may read if their Host is localhost or an address of this server. If the server has tokens,
	// that does not include requests that show signs of a proxy or a browser.
	Private bool
	// IgnorePathCase says that the node ignores the letter case of paths; see [IgnorePathCaseHeader].
	IgnorePathCase bool
}

type server struct {
	Config
	node       Node
	log, audit *slog.Logger
	ipv6Prefix int
	guard      *guard
	mux        *http.ServeMux

	banOrder atomic.Pointer[banOrder] // the latest one, or nil
}

// Handler returns the admin API.
func Handler(cfg Config) http.Handler {
	s := &server{
		Config:     cfg,
		node:       cfg.Editor.node,
		log:        logqueue.WrapUnflushed(cfg.Editor.log),
		audit:      cfg.Editor.audit,
		ipv6Prefix: (*gate.Identity)(cfg.Identity).IPv6Prefix(),
		guard:      newGuard(&cfg),
		mux:        http.NewServeMux(),
	}
	for path, h := range s.routes() {
		s.mux.Handle(path, h)
	}
	return s
}

// routes returns the handlers of the paths that do not end with a name. permissions.go says who may use them.
func (s *server) routes() map[string]http.Handler {
	checks := s.checks()
	return map[string]http.Handler{
		statusPath:    get(s.status(func(c *status.Cluster) any { return c })),
		"/v1/top":     get(s.status(func(c *status.Cluster) any { return &c.Top })),
		"/v1/history": get(s.status(historyOf)),
		"/v1/members": get(s.members),
		"/v1/ring":    get(s.ring),
		"/v1/begin":   post(s.begin),
		sessionPath:   handler(s.session),

		limitsPath:      get(s.limits),
		blockedPath:     handler(s.blocked),
		exemptPath:      get(s.listExempt),
		bansPath:        get(s.listBans),
		BanPreviewPath:  post(s.previewBan),
		UnbanPath:       post(s.unban),
		RaisesPath:      get(s.listRaises),
		ApplyPath:       post(s.applyFile),
		DryRunApplyPath: post(s.applyFile),
		DiffPath:        post(s.compareFile),
		ExplainPath:     post(s.explain),
		ConfirmPath:     post(s.confirm),

		LookupPath:        post(s.lookUp),
		lookupResetPath:   post(s.resetCustomer),
		"/v1/descriptors": get(s.locateDescriptor),
		AllUsagePath:      handler(s.allUsage),
		checkPath:         checks,
		resetPath:         checks,
		usagePath:         checks,

		BackupPath:        only(http.MethodGet, s.backup),
		RestorePath:       post(s.restore),
		DryRunRestorePath: post(s.restore),

		metricsPath:            s.Metrics,
		"/debug/pprof/":        get(listProfiles),
		"/debug/pprof/{name}":  get(profile),
		"/debug/pprof/profile": get(cpuProfile),
		"/":                    handler(noSuchPath),
	}
}

func noSuchPath(http.ResponseWriter, *http.Request) error {
	return front.NewProblem(http.StatusNotFound, "", "no such path")
}

func serveDashboard(w http.ResponseWriter, r *http.Request) error {
	dashboard.Serve(w, r)
	return nil
}

// ServeHTTP implements http.Handler.
func (s *server) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if s.IgnorePathCase {
		w.Header().Set(IgnorePathCaseHeader, "true")
	}
	w.Header().Set(IPv6PrefixHeader, strconv.Itoa(s.ipv6Prefix))
	w.Header().Set(LevelHeader, strconv.Itoa(Level))
	w.Header().Set("X-Content-Type-Options", "nosniff")
	if err := s.serve(w, r); err != nil {
		refuse(w, err)
	}
}

// serve takes keys, tiers and clients from the path itself. A ServeMux would redirect a//b
// to a/b, which is a different key.
func (s *server) serve(w http.ResponseWriter, r *http.Request) error {
	// The dashboard is the same for everybody, and it has the sign-in. A visitor who cannot sign in gets the reason instead.
	if dashboard.Has(r.URL.Path) && !s.guard.shutsOut(r) {
		return get(serveDashboard)(w, r)
	}
	r, err := moveNameToPath(r)
	if err != nil {
		return err
	}
	r, dryRun := cutDryRunPrefix(r)
	c := s.guard.identify(r)
	if err := s.admit(r, c); err != nil {
		return err
	}
	if c.Token {
		var stop func()
		r, stop = s.endOnRevocation(w, r)
		defer stop()
	}
	name, isEntity := entityOf(r.URL.Path)
	switch {
	case !isRead(r) && hasDryRunParameter(r.URL.RawQuery):
		return errDryRunParameter
	case isEntity:
		return s.entity(w, r, name, dryRun)
	case strings.HasPrefix(r.URL.Path, keysPath):
		return get(s.locateKey)(w, r)
	}
	s.mux.ServeHTTP(w, r)
	return nil
}

// admit returns why the caller may not make the request, or nil. It logs rejected changes.
func (s *server) admit(r *http.Request, c caller) error {
	needed := permissionFor(r, s.ipv6Prefix)
	err := s.guard.authorize(r, c, needed)
	if err != nil && !isRead(r) && needed.role != access.RoleRead {
		s.logRejection(r, err)
	}
	return err
}
