package admin

import (
	"crypto/sha256"
	"crypto/subtle"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/ringlimit/ringlimit/front"
	"github.com/ringlimit/ringlimit/internal/front/access"
	"github.com/ringlimit/ringlimit/internal/transport/localhost"
)

// metricsPath needs no token: scrapers often have none, and no label contains a key.
const metricsPath = "/metrics"

// guard decides who may make a request. The server asks it before any handler runs.
type guard struct {
	cfg    *Config
	open   bool // not even writing requires a token
	origin *http.CrossOriginProtection
}

func newGuard(cfg *Config) *guard {
	isGuarded := cfg.Token != nil || cfg.NamedTokens != nil || len(cfg.Names) > 0 || cfg.Private
	return &guard{cfg: cfg, open: !isGuarded, origin: http.NewCrossOriginProtection()}
}

// allTokens returns the tokens that the server accepts now.
func (c *Config) allTokens() []access.AdminToken {
	var tokens []access.AdminToken
	if c.NamedTokens != nil {
		tokens = append(tokens, c.NamedTokens()...)
	}
	tokens = append(tokens, access.AdminToken{Secret: c.Token, Role: access.RoleFull})
	return slices.DeleteFunc(tokens, func(t access.AdminToken) bool { return len(t.Secret) == 0 })
}

// Author is the client that changes something, as far as it is known.
type Author struct {
	Address string // host:port of its end of the connection
	Token   bool   // it has sent the token
	Name    string // in the certificate by which it was let in; empty: by none
}

// String names the author in logs.
func (a Author) String() string {
	if a.Name != "" {
		return a.Name + " at " + a.Address
	}
	if a.Token {
		return "admin token from " + a.Address
	}
	return "unauthenticated caller at " + a.Address
}

// caller is the sender of a request, as far as it is known.
type caller struct {
	Author
	role    access.Role // empty if it has no valid credentials
	session bool        // it has sent a session instead of the token itself

	tokenRole access.Role // the role of the token itself, which may be higher than that of its session
}

// identify examines the credentials of a request.
func (g *guard) identify(r *http.Request) caller {
	c := caller{Author: Author{Address: r.RemoteAddr, Name: g.certifiedName(r)}}
	// Without tokens, everybody who can connect is trusted. But a browser on this machine can connect on behalf of a
	// page whose name resolves to this machine (DNS rebinding). The request's Host reveals that.
	if c.Name != "" || g.open && isFromThisMachine(r) && !isForwarded(r) {
		c.role = access.RoleFull
		c.tokenRole = access.RoleFull
		return c
	}
	shown := tokenOf(r)
	if shown == "" {
		return c
	}
	tokens := g.cfg.allTokens()
	token, ok := findToken(tokens, shown)
	c.role = token.Role
	if !ok {
		token, c.role, ok = findSession(tokens, shown, time.Now())
		c.session = ok
	}
	c.Name, c.Token, c.tokenRole = token.Name, ok, token.Role
	return c
}

// authorize returns why the caller must not make a request that needs the permission p, or nil.
func (g *guard) authorize(r *http.Request, c caller, p permission) error {
	isLocal := !g.cfg.Private && isFromThisMachine(r)
	mayRead := isLocal && (r.URL.Path == metricsPath || !isForwarded(r) && (g.open || !isFromBrowser(r)))
	hasCredentials := c.role != "" && (!c.session || p.dashboard)
	switch {
	case g.isCrossSite(r, c, p):
		return front.NewProblem(http.StatusForbidden, "Origin", "Origin: cross-site requests may not make changes or read data")
	case g.cfg.Private && r.URL.Path == metricsPath, mayRead && p.local:
		return nil
	case hasCredentials && p.fullToken && c.tokenRole != access.RoleFull:
		return forbidden(c, access.RoleFull)
	case hasCredentials && c.role.Includes(p.role):
		return nil
	case c.role != "" && p.why != "":
		return insufficientRole(p.why)
	case hasCredentials:
		return forbidden(c, p.role)
	case g.shutsOut(r) && r.URL.Path != metricsPath:
		return refuseForwarded()
	case isLocal, g.cfg.Private, !g.open && hasToken(r):
		return unauthorized(r)
	case localhost.FromSidecar(r):
		return front.NewProblem(http.StatusForbidden, "", localhost.SidecarAdvice)
	}
	return front.NewProblem(http.StatusForbidden, "Host", "Host: must be localhost or this server's address, as in http://127.0.0.1:7704, unless the request has a token; to use another host name, start the node with --admin-token-file and send Authorization: Bearer TOKEN")
}

// shutsOut reports whether a request is forwarded to a server that has no token for its sender to sign in with.
func (g *guard) shutsOut(r *http.Request) bool {
	return g.open && isForwarded(r)
}

// isFromThisMachine reports whether a request to a loopback port comes from a local program, rather than from a web
// page or through a service mesh.
func isFromThisMachine(r *http.Request) bool {
	return localhost.NamedExactly(r) && !localhost.FromSidecar(r)
}

// isCrossSite reports whether to refuse a request because a page of another site has made the browser send it.
//
// A browser adds a client certificate to the requests of any page, and a proxy may add a token, so neither allows such
// a page to write. Only the dashboard has a session. It looks foreign behind a proxy that changes the Host.
func (g *guard) isCrossSite(r *http.Request, c caller, p permission) bool {
	if c.session {
		return false
	}
	if !isRead(r) && p.role != access.RoleRead {
		return g.origin.Check(r) != nil
	}
	site := r.Header.Get("Sec-Fetch-Site")
	if c.Token || site != "cross-site" && site != "same-site" {
		return false
	}
	// A page may link to what a local caller can read. It may also fetch that, but the browser shows it the response
	// only if a proxy allows it. Profiles cost CPU time, so a page cannot fetch them unseen.
	switch r.Header.Get("Sec-Fetch-Dest") {
	case "document":
		return !p.local
	case "empty":
		return !p.local || strings.HasPrefix(r.URL.Path, "/debug/pprof/")
	}
	return true
}

// authorOf names the author of a request that the server has authorized. It fails if the token has been removed since.
func (g *guard) authorOf(r *http.Request) (string, error) {
	c := g.identify(r)
	if c.role == "" {
		return "", unauthorized(r)
	}
	return c.String(), nil
}

// require returns an error unless the caller has the role. It is for a handler whose role depends on the body.
func (g *guard) require(r *http.Request, role access.Role) error {
	c := g.identify(r)
	if !c.role.Includes(role) {
		return forbidden(c, role)
	}
	return nil
}

// certifiedName returns the name by which the client's certificate lets it in, or "". A wildcard matches no other
// name, because gateways often have one.
func (g *guard) certifiedName(r *http.Request) string {
	if r.TLS == nil || len(r.TLS.VerifiedChains) == 0 {
		return ""
	}
	for _, has := range r.TLS.VerifiedChains[0][0].DNSNames {
		if slices.ContainsFunc(g.cfg.Names, func(name string) bool { return strings.EqualFold(name, has) }) {
			return has
		}
	}
	return ""
}

// findToken compares hashes, so that the time it takes reveals neither a token nor its length.
func findToken(tokens []access.AdminToken, shown string) (access.AdminToken, bool) {
	sum := sha256.Sum256([]byte(shown))
	for _, token := range tokens {
		want := sha256.Sum256(token.Secret)
		if subtle.ConstantTimeCompare(sum[:], want[:]) == 1 {
			return token, true
		}
	}
	return access.AdminToken{}, false
}

// tokenHeader is for callers whose Authorization header belongs to a proxy. It takes precedence over that header.
const tokenHeader = "Ringlimit-Token" //nolint:gosec // a header's name

// tokenOf returns the request's only token or session, or "".
func tokenOf(r *http.Request) string {
	switch len(r.Header[tokenHeader]) {
	case 0:
		return authorization(r, "Bearer")
	case 1:
		return r.Header.Get(tokenHeader)
	}
	return ""
}

// hasToken reports whether the caller has tried to authenticate.
func hasToken(r *http.Request) bool {
	return len(r.Header["Authorization"])+len(r.Header[tokenHeader]) > 0
}

// authorization returns the credentials in the request's only Authorization header, or "" if they have another scheme.
func authorization(r *http.Request, scheme string) string {
	has, credentials, _ := strings.Cut(r.Header.Get("Authorization"), " ")
	if len(r.Header["Authorization"]) != 1 || !strings.EqualFold(has, scheme) {
		return ""
	}
	return strings.TrimLeft(credentials, " ")
}

func unauthorized(r *http.Request) error {
	hasPassword := authorization(r, "Basic") != ""
	if hasPassword && isFromBrowser(r) { // after a 401, the browser would forget the proxy's password
		return front.NewProblem(http.StatusForbidden, tokenHeader, tokenHeader+": must be a token from this node's --admin-token-file")
	}
	header, want := "Authorization", "Bearer followed by a token"
	if hasPassword || len(r.Header[tokenHeader]) > 0 {
		header, want = tokenHeader, "a token"
	}
	challenge := `Bearer realm="ringlimit admin"`
	if hasToken(r) {
		challenge += `, error="invalid_token"`
	}
	return &Refusal{
		Problem:      front.NewProblem(http.StatusUnauthorized, header, header+": must be "+want+" from this node's --admin-token-file"),
		authenticate: challenge,
	}
}

func forbidden(c caller, needed access.Role) error {
	credential := "token"
	if c.session {
		credential = "session"
	}
	return insufficientRole(fmt.Sprintf("Authorization: this %s has the role %s, but the request needs the role %s", credential, c.role, needed))
}

func insufficientRole(detail string) error {
	return &Refusal{
		Problem:      front.NewProblem(http.StatusForbidden, "Authorization", detail),
		authenticate: `Bearer realm="ringlimit admin", error="insufficient_scope"`,
	}
}
