package gate

import (
	"context"
	"net/http"
	"testing"

	"github.com/ringlimit/ringlimit/internal/front/fronttest"
)

func TestAReplacedPeerDoesNotChooseTheAddress(t *testing.T) {
	const forged, visitor = "203.0.113.9", "198.51.100.7"
	const appended, honest = "X-Forwarded-For: " + forged + ", " + visitor, "X-Forwarded-For: " + visitor
	for name, test := range map[string]struct {
		remoteAddr string
		headers    []string
		served     bool // by net/http
		want       string
		unverified bool
	}{
		"from X-Forwarded-For":       {forged, []string{appended}, true, visitor, true},
		"from X-Real-IP":             {forged, []string{honest, "X-Real-IP: " + forged}, true, visitor, true},
		"from True-Client-IP":        {forged, []string{honest, "True-Client-IP: " + forged}, true, visitor, true},
		"with a trusted address":     {"10.0.0.5", []string{"X-Forwarded-For: 10.0.0.5, " + visitor}, true, visitor, true},
		"without X-Forwarded-For":    {forged, []string{"X-Real-IP: " + forged}, true, forged, true},
		"a client that names itself": {forged + ":4000", []string{appended}, true, forged, false},
		"a platform without ports":   {forged, []string{appended}, false, forged, false},
	} {
		r := fronttest.From(test.remoteAddr, "GET", "/", test.headers...)
		if test.served {
			r = r.WithContext(context.WithValue(r.Context(), http.ServerContextKey, new(http.Server)))
		}
		for _, config := range []IdentityConfig{{}, behindProxies(0)} {
			got := identity(t, config).clientAddress(r, ViaMiddleware, "/")
			if got.addr.String() != test.want || got.unverified != test.unverified || got.believed {
				t.Errorf("%s, trusting %q: got %+v", name, config.TrustedProxies, got)
			}
		}
	}
}
