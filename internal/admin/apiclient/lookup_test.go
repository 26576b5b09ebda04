package apiclient

import (
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/rules/explain"
	"github.com/ringlimit/ringlimit/limit"
)

// answering returns a client of a node that has only these bodies, by path.
func answering(t *testing.T, bodies map[string]string) *Client {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, exists := bodies[r.URL.Path]
		if !exists {
			w.WriteHeader(http.StatusNotFound)
			body = `{"status":404,"detail":"does not exist"}`
		}
		io.WriteString(w, body)
	}))
	t.Cleanup(server.Close)
	return New(server.URL, nil)
}

func TestRulesForNeedsTheWholeListsOnlyWithoutALookup(t *testing.T) {
	const bans = `[{"ip":"192.0.2.0/24"},{"account":"acme"}]`
	withLookup := answering(t, map[string]string{
		"/v1/bans":                 `{"total":1,"published":1000}`,
		"/v1/lookup":               `{"entry":"192.0.2.0/24","blocks":` + bans + `}`,
		"/v1/clients/192.0.2.0/24": `{"tier":"pro"}`,
		"/v1/limits/pro":           `{"rules":[]}`,
		"/v1/exempt":               `{"exempt":[]}`,
	})
	withoutLookup := answering(t, map[string]string{
		"/v1/limits":  `{"tiers":{"pro":{"rules":[]}},"clients":{"192.0.2.0/24":{"tier":"pro"}}}`,
		"/v1/blocked": `{"blocked":` + bans + `}`,
		"/v1/exempt":  `{"exempt":[]}`,
	})
	for _, c := range []struct {
		req  limit.Request
		want []string // the tier and the ban
	}{
		{limit.Request{Key: "ip:192.0.2.7"}, []string{"pro", "ip=192.0.2.0/24"}},
		{limit.Request{Key: "192.0.2.7"}, []string{"pro", "ip=192.0.2.0/24"}},
		{limit.ForAccount("acme"), []string{rules.DefaultTier, "account=acme"}},
	} {
		for _, node := range []*Client{withLookup, withoutLookup} {
			set, err := node.RulesFor(t.Context(), &c.req)
			if err != nil {
				t.Fatal(err)
			}
			x, err := explain.At(set, &c.req, time.Now())
			if err != nil || len(x.Rules) != 1 || !slices.Equal([]string{x.Tier, x.Rules[0].Name}, c.want) {
				t.Errorf("%+v: got %+v, %v; want %q", c.req, x, err, c.want)
			}
		}
	}
}

func TestFewBansNeedNoLookup(t *testing.T) {
	node := answering(t, map[string]string{
		"/v1/bans":    `{"total":1}`,
		"/v1/blocked": `{"blocked":[{"client":"mallory"}]}`,
		"/v1/lookup":  `{}`,
	})
	bans, err := node.bansFor(t.Context(), &limit.Request{Key: "alice"})
	if err != nil || !slices.Equal(bans, []rules.ListEntry{{Client: "mallory"}}) {
		t.Errorf("got %+v, %v; want the whole list", bans, err)
	}
}
