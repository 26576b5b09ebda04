package httpfront

import (
	"strings"
	"testing"

	"github.com/ringlimit/ringlimit/internal/base/keytext"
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
		c := limited(t, 3)
		w := do(New(config(c)), from("192.0.2.1:1", "GET", authorizePath, "X-Forwarded-Method: GET", "X-Forwarded-Uri: "+test.uri))
		if test.want == refused {
			wantProblem(t, w, 400, "route", "at most 8192")
		} else if w.Code != 200 || len(c.asked) != 1 || c.asked[0].Route != test.want {
			t.Errorf("%s: got %d after the checks %.200v", test.name, w.Code, c.asked)
		}
	}
}

func TestKeyInLatin1HasItsOwnLimit(t *testing.T) {
	h := New(config(limited(t, 1)))
	for _, step := range []struct {
		key  string
		want int
	}{{"m\xfcller", 200}, {"m\xf6ller", 200}, {"m\xfcller", 429}} {
		if w := do(h, from("192.0.2.1:1", "GET", authorizePath, "X-API-Key: "+step.key)); w.Code != step.want {
			t.Errorf("%q: got %d, want %d", step.key, w.Code, step.want)
		}
	}
}
