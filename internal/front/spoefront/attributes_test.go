package spoefront

import (
	"testing"

	"github.com/ringlimit/ringlimit/front/httpfront"
	"github.com/ringlimit/ringlimit/ringlimittest"
	"github.com/ringlimit/ringlimit/rules"
)

func TestAttributes(t *testing.T) {
	rule := rules.PerHour("all", 1).CountBy("attribute org", "attribute host", "attribute team")
	_, address := serve(t, Config{
		Checker:  ringlimittest.New(rules.MustNew(rules.Tier("default", rule))),
		Identity: httpfront.IdentityConfig{Attributes: map[string]string{"org": "header:X-Org", "host": "host", "team": "query:team"}},
	})
	h := connect(t, address)
	for _, test := range []struct {
		want  string
		lines []string
	}{
		{"200", []string{"x-org: a", "host: a.example", "query=team=a"}},
		{"429", []string{"x-org: a", "host: A.example:80", "query=team=%61", "x-forwarded-host: made.up"}},
		{"200", []string{"x-org: b", "host: a.example", "query=team=a"}},
		{"200", []string{"x-org: a", "host: b.example", "query=team=a"}},
		{"200", []string{"x-org: a", "host: a.example", "query=team=b"}},
		{"400", []string{"x-org: c", "x-org: a", "host: a.example", "query=team=a"}},
	} {
		if v := h.ask("192.0.2.1", "/", test.lines...); v["status"] != test.want {
			t.Errorf("%+v: %v", test, v)
		}
	}
}
