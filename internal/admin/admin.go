// Package admin is internal machinery that serves the admin API: the dashboard, the cluster's members and ring,
// the usage of clients, metrics, profiles and the rules. Programs use it through package admin. Rules can only be
// changed here, and a cluster that waits for absent nodes be told to begin.
package admin

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/go-json-experiment/json"

	"github.com/ringlimit/ringlimit/front"
	"github.com/ringlimit/ringlimit/internal/admin/dashboard"
	"github.com/ringlimit/ringlimit/internal/base/logqueue"
	"github.com/ringlimit/ringlimit/internal/front/access"
	"github.com/ringlimit/ringlimit/internal/front/respond"
	"github.com/ringlimit/ringlimit/internal/status"
	"github.com/ringlimit/ringlimit/limit"
)

// Cluster is what a node knows about its cluster.
type Cluster interface {
	// Members returns all members, including this node, sorted by ID.
	Members() []Member
	// Ring returns who owns and who holds each partition. It returns an error while the node does
	// not know yet.
	Ring() (Ring, error)
	// Locate finds out where a request is counted, and peeks at its counter. If the request's key
	// is an address, Locate may look up the key that the servers make of it. The error is a
	// *[limit.InputError] for an invalid request.
	Locate(ctx context.Context, req limit.Request) (Location, error)
	// LocateDescriptor is Locate for one of Envoy's descriptors, written like plan=free,user=ann.
	LocateDescriptor(ctx context.Context, domain, descriptor string) (Location, error)

	// Lookup returns a client's tier, limits and blocks. It charges nothing.
	Lookup(ctx context.Context, req limit.Request) (status.Lookup, error)
	// FindCustomer is Lookup for a subject. If the subject has no Kind, its name may be a key, an account or an address.
	FindCustomer(ctx context.Context, subject status.Subject, req limit.Request) (status.Lookup, error)
	// ResetCustomer resets a customer's limits, or reports what that would do.
	ResetCustomer(ctx context.Context, by Author, req status.ResetRequest) (status.ResetReport, error)
	// AllUsage calls visit with the counters that the filter selects, and with the part of the work that is done.
	AllUsage(ctx context.Context, filter status.CounterFilter, visit func(counters []status.Counter, done float64) error) error
	// PreviousUsage is like AllUsage for the totals of the previous calendar period.
	PreviousUsage(ctx context.Context, filter status.CounterFilter, visit func(totals []status.Total, done float64) error) error

	// Backup writes a backup. If it fails after it has begun to write, the backup itself must say so.
	Backup(ctx context.Context, by Author, to io.Writer) error
	// PartialBackup is like Backup, but marks the backup as partial instead of failing if counters may be missing.
	PartialBackup(ctx context.Context, by Author, to io.Writer) error
	// Restore checks a whole backup, and then merges it into the cluster.
	Restore(ctx context.Context, by Author, from io.Reader, options RestoreOptions) (RestoreReport, error)
}

// Member is a node as /v1/members shows it.
type Member struct {
	ID     string `json:"id"`
	State  string `json:"state"`  // joining, serving or draining
	Addr   string `json:"addr"`   // host:port where it serves HTTP; empty if it does not
	Peer   string `json:"peer"`   // host:port where it serves other nodes
	Gossip string `json:"gossip"` // host:port of its gossip, by which new nodes join
	Owner  bool   `json:"owner"`  // false: it only forwards requests, and counts none
	Boot   string `json:"boot"`   // differs for each run of the node
	// RulesVersion is the version of the latest change of rules that the node knows. RulesDigest
	// is equal for members with equal rules, and empty for a member without rules.
	RulesVersion uint64 `json:"rules_version"`
	RulesDigest  string `json:"rules_digest"`
	// Version is the version of ringlimit that the node runs. RulesFile is equal for nodes that
	// were started with the same rules: a sum, none, or broken for a file that cannot be read.
	Version   string `json:"version"`
	RulesFile string `json:"rules_file"`
	// Secrets identifies the secrets of the cluster that the node accepts, the latest first. It is empty
	// for a node that has none.
	Secrets SecretIDs `json:"secrets"`
	// Zone is the node's availability zone, rack or host. It is empty if the node has no zone.
	Zone string `json:"zone,omitempty"`
}

// SecretIDs identifies up to four secrets; the others are empty. In JSON it is a list of those that are not.
type SecretIDs [4]string

// MarshalJSON implements json.Marshaler.
func (s SecretIDs) MarshalJSON() ([]byte, error) {
	return json.Marshal(slices.DeleteFunc(s[:], func(id string) bool { return id == "" }))
}

// Location says where a request is counted.
type Location struct {
	Key       string // the key that is counted
	Partition int
	Owner     string        // node ID; empty if the ring has no owner
	Verdict   limit.Verdict // of a peek; without a Rule, no rule counts the request
	Holding   *Holding      // nil: nothing of the counter is held
	Exempt    bool          // the request matches an entry of exempt
}

// Holding is which nodes hold some of a counter. A Location has a pointer to it, and so can be compared.
type Holding struct{ Holders []Holder }

// Holder is a node whose requests hold some of a counter.
type Holder struct {
	Node   string // empty: it has not reported yet
	Holds  int64
	Units  int64
	Oldest time.Duration // the age of its oldest hold
}

// IgnorePathCaseHeader is set to "true" in all responses of a node that ignores the letter case of
// paths.
const IgnorePathCaseHeader = "Ringlimit-Ignore-Path-Case"

// IPv6PrefixHeader tells in all responses how many bits of an IPv6 address the node puts into a
// key.
const IPv6PrefixHeader = "Ringlimit-Ipv6-Prefix"

const (
	keysPath  = "/v1/keys/"
	checkPath = "/v1/check"
	resetPath = "/v1/reset"
	usagePath = "/v1/usage"
)

// Config configures [New]. Only Cluster, Rules and Metrics are required.
type Config struct {
	Cluster Cluster
	Rules   Rules
	Metrics http.Handler // serves /metrics
	// Checks, if not nil, serves /v1/check to callers with the role full, and /v1/usage to those with the role read.
	Checks http.Handler
	// Resets returns the handler of /v1/reset for a caller with the role support. Checks requires it.
	Resets func(by Author) http.Handler
	// Begin has a node that waits for others serve without them, and returns when it does. The
	// error is a problem with status 409 if that is not to be done, and 503 if ctx ends first. If
	// Begin is nil, there is no /v1/begin.
	Begin func(ctx context.Context, by Author) (Begun, error)
	// Status asks all members how they are. If it is nil, there is no /v1/status, /v1/top, /v1/history or dashboard.
	Status func(ctx context.Context) (status.Cluster, error)
	// Token is a bearer token with the role full. Without any tokens, everybody who can connect may
	// change rules, so the server should listen on a loopback address only.
	Token []byte
	// Tokens takes the place of Token where there are several, or where they change.
	Tokens func() [][]byte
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
	// IgnorePathCase and IPv6Prefix say how the node applies its rules. They are sent as
	// headers, so that programs can explain the rules without the node.
	IgnorePathCase bool
	IPv6Prefix     int          // 0: the header is not sent
	Logger         *slog.Logger // nil: nothing is logged
}

type server struct {
	Config
	guard *guard
	mux   *http.ServeMux
}

// New returns the handler of the admin server.
func New(cfg Config) http.Handler {
	cfg.Logger = logqueue.WrapUnflushed(cfg.Logger)
	s := &server{Config: cfg, guard: newGuard(&cfg), mux: http.NewServeMux()}
	s.mux.HandleFunc("/v1/members", get(s.members))
	s.mux.HandleFunc("/v1/ring", get(s.ring))
	s.mux.HandleFunc("/v1/descriptors", get(s.locateDescriptor))
	s.mux.HandleFunc(ConfirmPath, s.confirm)
	s.mux.HandleFunc(BanPreviewPath, s.previewBan)
	s.mux.HandleFunc(bansPath, get(s.listBans))
	s.mux.HandleFunc(RaisesPath, get(s.listRaises))
	s.mux.HandleFunc(BackupPath, s.backup)
	s.mux.HandleFunc(RestorePath, s.restore)
	s.mux.HandleFunc(DryRunRestorePath, s.restore)
	s.mux.HandleFunc(LookupPath, s.lookUp())
	s.mux.HandleFunc(lookupResetPath, s.resetCustomer())
	s.mux.HandleFunc(AllUsagePath, s.allUsage)
	if cfg.Begin != nil {
		s.mux.HandleFunc("/v1/begin", s.begin)
	}
	if cfg.Checks != nil {
		for _, path := range []string{checkPath, resetPath, usagePath} {
			s.mux.HandleFunc(path, s.checks)
		}
	}
	if cfg.Status != nil {
		s.mux.HandleFunc(statusPath, get(s.status(func(c *status.Cluster) any { return c })))
		s.mux.HandleFunc("/v1/top", get(s.status(func(c *status.Cluster) any { return &c.Top })))
		s.mux.HandleFunc("/v1/history", get(s.status(historyOf)))
		s.mux.HandleFunc(sessionPath, s.session)
	}
	s.mux.HandleFunc(limitsPath, get(s.limits))
	s.mux.HandleFunc(blockedPath, s.blocked)
	s.mux.HandleFunc(exemptPath, get(s.list(Exempt)))
	s.mux.Handle(metricsPath, cfg.Metrics)
	s.mux.HandleFunc("/debug/pprof/", get(listProfiles))
	s.mux.HandleFunc("/debug/pprof/{name}", get(profile))
	s.mux.HandleFunc("/debug/pprof/profile", get(cpuProfile))
	s.mux.HandleFunc("/", func(w http.ResponseWriter, _ *http.Request) {
		front.NewProblem(http.StatusNotFound, "", "no such path").Write(w)
	})
	return s
}

// ServeHTTP takes keys, tiers and clients from the path itself. A ServeMux would redirect a//b
// to a/b, which is a different key.
func (s *server) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if s.IgnorePathCase {
		w.Header().Set(IgnorePathCaseHeader, "true")
	}
	if s.IPv6Prefix != 0 {
		w.Header().Set(IPv6PrefixHeader, strconv.Itoa(s.IPv6Prefix))
	}
	w.Header().Set("X-Content-Type-Options", "nosniff")
	// The dashboard is the same for everybody, and it has the sign-in. A visitor who cannot sign in gets the reason instead.
	if s.Status != nil && dashboard.Has(r.URL.Path) && !s.guard.shutsOut(r) {
		get(dashboard.Serve)(w, r)
		return
	}
	r, err := moveNameToPath(r)
	if err != nil {
		refuse(w, err)
		return
	}
	r, dryRun := cutDryRunPrefix(r)
	c := s.guard.identify(r)
	if !s.admit(w, r, c) {
		return
	}
	if c.Token {
		var stop func()
		r, stop = s.endOnRevocation(w, r)
		defer stop()
	}
	e, isEntity := entityOf(r.URL.Path)
	key, isKey := strings.CutPrefix(r.URL.Path, keysPath)
	switch {
	case !isRead(r) && hasDryRunParameter(r.URL.RawQuery):
		refuse(w, errDryRunParameter)
	case isEntity:
		s.entity(w, r, e, dryRun)
	case isKey:
		get(func(w http.ResponseWriter, r *http.Request) { s.key(w, r, key) })(w, r)
	default:
		s.mux.ServeHTTP(w, r)
	}
}

// admit reports whether the caller may make the request, and answers it if not. It logs rejected changes.
func (s *server) admit(w http.ResponseWriter, r *http.Request, c caller) bool {
	needed := permissionFor(r, s.IPv6Prefix)
	err := s.guard.authorize(r, c, needed)
	if err == nil {
		return true
	}
	if !isRead(r) && needed.role != access.RoleRead {
		s.logRejection(r, err)
	}
	refuse(w, err)
	return false
}

// logRejection logs a change that its caller may not make. It cuts the texts that the caller chose.
func (s *server) logRejection(r *http.Request, err error) {
	s.Logger.Warn("a rule change was rejected", "address", r.RemoteAddr, "method", fmt.Sprintf("%.16s", r.Method),
		"entity", s.describeTarget(r.URL.Path), "why", respond.ProblemOf(err).Detail, "by", s.guard.identify(r).String())
}

// checks passes a request on without its Origin. The guard has checked that already, and the check API would take
// the dashboard for a foreign page, because it serves no pages itself.
func (s *server) checks(w http.ResponseWriter, r *http.Request) {
	r = r.Clone(r.Context())
	r.Header.Del("Origin")
	if r.URL.Path == resetPath {
		s.Resets(s.guard.identify(r).Author).ServeHTTP(w, r)
		return
	}
	s.Checks.ServeHTTP(w, r)
}

// get refuses all methods but GET and HEAD.
func get(serve http.HandlerFunc) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		if !isRead(r) {
			refuseMethod(w, "GET, HEAD")
			return
		}
		serve(w, r)
	}
}

func isRead(r *http.Request) bool { return r.Method == http.MethodGet || r.Method == http.MethodHead }

func (s *server) members(w http.ResponseWriter, _ *http.Request) {
	members := s.Cluster.Members()
	if members == nil {
		members = []Member{}
	}
	body, err := json.Marshal(map[string][]Member{"members": members})
	if err != nil {
		respond.ProblemOf(err).Write(w)
		return
	}
	writeJSON(w, body)
}

func writeJSON(w http.ResponseWriter, body []byte) {
	w.Header().Set("Content-Type", "application/json")
	w.Write(body)
}
