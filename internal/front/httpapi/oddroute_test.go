package httpapi

import (
	"strings"
	"testing"

	"github.com/ringlimit/ringlimit/internal/customer/keytext"
	"github.com/ringlimit/ringlimit/internal/front/fronttest"
	"github.com/ringlimit/ringlimit/internal/front/gate"
)

func TestOddRoutesAreChecked(t *testing.T) {
	const refused = ""
	long := strings.Repeat("a", 9000)
	for _, test := range []struct{ name, uri, want string }{
		{"Latin-1", "/caf\xe9/é", "GET /caf%E9/é"},
		{"a long segment", "/files/" + long + "/export", "GET /files/" + keytext.Hash(long) + "/export"},
		{"its other spelling", "/files/%61" + long[1:], "GET /files/" + keytext.Hash(long)},
		{"dots after it", "/" + long + "/../charges", "GET /" + keytext.Hash(long) + "/../charges"},
		{"a long format suffix", "/login." + long, "GET /login." + keytext.Hash("login."+long)},
		{"many long suffixes", strings.Repeat("/"+long[:128]+"."+long[:200], 50), refused},
		{"a long parameter", "/charges;" + long, refused},
		{"encoded slashes", "/" + long + "%2F..%2Fcharges", refused},
		{"trailing spaces", "/charges" + strings.Repeat("%20", 3000), refused},
		{"many segments", strings.Repeat("/.", 4500) + "/charges", refused},
	} {
		c := fronttest.Limited(t, 3)
		w := fronttest.Do(New(config(c)), fronttest.From("192.0.2.1:1", "GET", gate.AuthorizePath, "X-Forwarded-Method: GET", "X-Forwarded-Uri: "+test.uri))
		if test.want == refused {
			fronttest.WantProblem(t, w, 400, "route", "at most 8192")
		} else if w.Code != 200 || len(c.Asked) != 1 || c.Asked[0].Route != test.want {
			t.Errorf("%s: got %d after the checks %.200v", test.name, w.Code, c.Asked)
		}
	}
}

func TestKeyInLatin1HasItsOwnLimit(t *testing.T) {
	h := New(config(fronttest.Limited(t, 1)))
	for _, step := range []struct {
		key  string
		want int
	}{{"m\xfcller", 200}, {"m\xf6ller", 200}, {"m\xfcller", 429}} {
		if w := fronttest.Do(h, fronttest.From("192.0.2.1:1", "GET", gate.AuthorizePath, "X-API-Key: "+step.key)); w.Code != step.want {
			t.Errorf("%q: got %d, want %d", step.key, w.Code, step.want)
		}
	}
}
