package admin

import (
	"crypto/hmac"
	"crypto/sha256"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/ringlimit/ringlimit/internal/front/access"
)

// The dashboard trades an admin token for sessions, so that no browser keeps the token. A session is sent like a
// token, and never as a cookie, which browsers would also send for other sites. It is valid only for the dashboard's
// routes. It consists of its end in Unix seconds and an HMAC of that by the token. So it works at all nodes behind a
// load balancer, and ends when the token is removed.
const (
	sessionPath        = "/v1/session"
	sessionTime        = 7 * 24 * time.Hour // of a session that only reads
	supportSessionTime = 12 * time.Hour     // of a session with the role support
)

// sessionResponse tells the dashboard who its user is. The response to a POST also has new sessions.
type sessionResponse struct {
	Name           string      `json:"name,omitempty"`
	Role           access.Role `json:"role"`
	SignedIn       bool        `json:"signed_in"`
	FullToken      bool        `json:"full_token,omitzero"`
	Session        string      `json:"session,omitempty"`
	SupportSession string      `json:"support_session,omitempty"`
}

func newSession(key []byte, end int64) string {
	mac := hmac.New(sha256.New, key)
	fmt.Fprintf(mac, "ringlimit session until %d", end)
	return fmt.Sprintf("%d.%x", end, mac.Sum(nil))
}

// supportKey returns the key of a token's support sessions. The key of its read-only sessions is the token itself.
func supportKey(secret []byte) []byte { return slices.Concat(secret, []byte("\x00support")) }

// findSession returns the token that a session was made from, and the role of the session.
func findSession(tokens []access.AdminToken, shown string, now time.Time) (access.AdminToken, access.Role, bool) {
	seconds, _, _ := strings.Cut(shown, ".")
	end, err := strconv.ParseInt(seconds, 10, 64)
	if err != nil || now.Unix() >= end {
		return access.AdminToken{}, "", false
	}
	isSignedBy := func(key []byte) bool { return hmac.Equal([]byte(shown), []byte(newSession(key, end))) }
	for _, token := range tokens {
		switch {
		case token.Role.Includes(access.RoleSupport) && isSignedBy(supportKey(token.Secret)):
			return token, access.RoleSupport, true
		case token.Role.Includes(access.RoleRead) && isSignedBy(token.Secret):
			return token, access.RoleRead, true
		}
	}
	return access.AdminToken{}, "", false
}

func (s *server) session(w http.ResponseWriter, r *http.Request) error {
	c := s.guard.identify(r)
	response := sessionResponse{Name: c.Name, Role: c.role, SignedIn: c.Token}
	response.FullToken = c.role.Includes(access.RoleSupport) && c.tokenRole == access.RoleFull
	if c.role == "" { // a caller on this machine
		response.Role = access.RoleRead
	}
	switch {
	case isRead(r):
	case r.Method != http.MethodPost:
		return wrongMethod("GET, HEAD, POST")
	case !c.Token:
		return unauthorized(r)
	default:
		response.addSessions([]byte(tokenOf(r)), time.Now())
	}
	return writePrivate(w, response)
}

func (r *sessionResponse) addSessions(secret []byte, now time.Time) {
	r.Session = newSession(secret, now.Add(sessionTime).Unix())
	if r.Role.Includes(access.RoleSupport) {
		r.SupportSession = newSession(supportKey(secret), now.Add(supportSessionTime).Unix())
	}
}
