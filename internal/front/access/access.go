// Package access is internal machinery that controls who may use the check ports, and with which permissions. A
// caller presents a token, a client certificate, or both. The package also defines the roles of admin tokens.
package access

import (
	"crypto/tls"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/ringlimit/ringlimit/front"
)

// Right is a set of permissions.
type Right uint8

const (
	Check  Right = 1 << iota // check requests, which uses quota; also reserve, settle and renew
	Refund                   // refund quota, and reset clients
	Read                     // read the rules
	All    = Check | Refund | Read
)

func (r Right) String() string {
	switch r {
	case Check:
		return "check"
	case Refund:
		return "refund"
	case Read:
		return "read"
	}
	return "all"
}

// Certificates selects how client certificates are treated. The TLS handshake has already verified
// them.
type Certificates uint8

const (
	Ignored  Certificates = iota // clients are not asked for a certificate
	Accepted                     // a certificate is equivalent to a token with all permissions
	Required                     // every caller must present a certificate
)

// Caller holds the credentials that a caller presented.
type Caller struct {
	Token       string // empty if there is none
	Certificate bool   // whether the caller presented a certificate from a trusted CA
}

// TokenHeader is the name of the HTTP header and of the gRPC metadata key that carry a caller's token.
const TokenHeader = "Ringlimit-Token"

// CallerOf returns a caller's credentials: the token from TokenHeader or Authorization: Bearer, and
// the certificate from state, which is nil without TLS.
func CallerOf(headers func(name string) []string, state *tls.ConnectionState) Caller {
	c := Caller{Certificate: state != nil && len(state.VerifiedChains) > 0}
	if token := headers(TokenHeader); len(token) > 0 {
		c.Token = token[0]
		return c
	}
	if lines := headers("Authorization"); len(lines) > 0 {
		if scheme, token, _ := strings.Cut(lines[0], " "); strings.EqualFold(scheme, "Bearer") {
			c.Token = strings.TrimLeft(token, " ")
		}
	}
	return c
}

// Gate decides which callers may do what. A nil Gate allows everyone, and so does a Gate without
// tokens and certificates.
type Gate struct {
	certificates Certificates
	tokens       atomic.Pointer[Tokens] // nil: none are asked for
	onReject     atomic.Pointer[func()]

	mu      sync.Mutex
	changed chan struct{} // closed by the next SetTokens; nil if nobody has asked for it
}

// NewGate returns a Gate. If tokens is nil, the Gate does not require a token.
func NewGate(certificates Certificates, tokens *Tokens) *Gate {
	g := &Gate{certificates: certificates}
	g.SetTokens(tokens)
	return g
}

// SetTokens replaces the tokens.
func (g *Gate) SetTokens(tokens *Tokens) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.tokens.Store(tokens)
	if g.changed != nil {
		close(g.changed)
		g.changed = nil
	}
}

// Changed returns a channel that is closed when the tokens are next replaced. A server that has authorized a
// stream must then ask again. The channel of a nil Gate is never closed.
func (g *Gate) Changed() <-chan struct{} {
	if g == nil {
		return nil
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.changed == nil {
		g.changed = make(chan struct{})
	}
	return g.changed
}

// OnReject sets a function that Allow calls when a caller is not authenticated or may not check. Other missing
// permissions do not count, because a server may ask about them in advance.
func (g *Gate) OnReject(f func()) { g.onReject.Store(&f) }

// Open reports whether the Gate allows everyone, in which case credentials need not be examined.
func (g *Gate) Open() bool { return g == nil || g.certificates == Ignored && g.tokens.Load() == nil }

// Allow returns nil if the caller has the needed permission. Otherwise it returns a *front.Problem
// with status 401 if the caller is not authenticated, or 403 if the caller lacks the permission.
func (g *Gate) Allow(c Caller, needed Right) error {
	if g.Open() {
		return nil
	}
	problem := g.examine(c, needed)
	if problem == nil {
		return nil
	}
	counts := problem.Status == http.StatusUnauthorized || needed == Check
	if notify := g.onReject.Load(); counts && notify != nil {
		(*notify)()
	}
	return problem
}

// Permits reports whether Allow would return nil. It never calls the function of OnReject, so use it when the caller
// has not asked for anything.
func (g *Gate) Permits(c Caller, needed Right) bool { return g.Open() || g.examine(c, needed) == nil }

func (g *Gate) examine(c Caller, needed Right) *front.Problem {
	tokens := g.tokens.Load()
	if !c.Certificate && (g.certificates == Required || g.certificates == Accepted && tokens == nil) {
		return front.NewProblem(http.StatusUnauthorized, "", "this port requires a client certificate signed by a CA in the node's client_ca")
	}
	switch {
	case tokens == nil, g.certificates == Accepted && c.Certificate:
		return nil
	case c.Token == "":
		return front.NewProblem(http.StatusUnauthorized, TokenHeader, TokenHeader+": is missing; it must be a token from the node's token_file")
	}
	rights, known := tokens.rights(c.Token)
	switch {
	case !known:
		return front.NewProblem(http.StatusUnauthorized, TokenHeader, TokenHeader+": is not a token from the node's token_file")
	case rights&needed == 0:
		return front.NewProblem(http.StatusForbidden, TokenHeader, TokenHeader+": this token does not have permission to "+needed.String())
	}
	return nil
}
