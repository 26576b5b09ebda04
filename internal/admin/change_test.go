package admin

import (
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/ringlimit/ringlimit/internal/node"
	"github.com/ringlimit/ringlimit/internal/rules"
)

const (
	asFull    = "Authorization: Bearer " + fullToken
	asSupport = "Authorization: Bearer " + supportToken
	asJSON    = "Content-Type: application/json"
)

func TestWaysToAskForADryRun(t *testing.T) {
	const refused = "refused"
	n := startNode(t)
	h := n.handler(withRoles())
	for target, want := range map[string]string{
		"/v1/clients/a%2Fb":                       "made",
		"/v1/clients/a%2Fb?x=laundry":             "made",
		"/v1/dry-run/clients/a%2Fb":               "tried",
		"/v1/dry-run/clients/a%2Fb?dry_run=false": refused,
		"/v1/dry-run/dry-run/clients/a%2Fb":       refused,
		"/v1/clients/a%2Fb?x=1&dry_run=true":      refused,
		"/v1/clients/a%2Fb?dry_run":               refused,
		"/v1/clients/a%2Fb?dry-run=true":          refused,
		"/v1/clients/a%2Fb?DryRun=All":            refused,
		"/v1/clients/a%2Fb?x=1;dry_run=true":      refused,
	} {
		for _, method := range []string{"PUT", "PATCH", "DELETE"} {
			call(h, "PUT", "/v1/clients/a%2Fb", `{"tier":"default"}`, asFull)
			w := call(h, method, target, `{"tier":"pro"}`, asFull, asJSON)
			entry, _ := n.Entity(rules.EntityName{Kind: rules.ClientEntity, Name: "a/b"})
			got := refused
			if !strings.Contains(string(entry.Body), "default") {
				got = "made"
			} else if strings.HasPrefix(w.Body.String(), `{"dry_run":true,"entity":"client/`+entry.Name+`"`) {
				got = "tried"
			}
			if got != want || (w.Code >= 400) != (want == refused) {
				t.Errorf("%s %s was %s with status %d, want it %s", method, target, got, w.Code, want)
			}
		}
	}
}

func TestNoWriteIgnoresADryRunParameter(t *testing.T) {
	for path, method := range map[string]string{blockedPath: "PATCH", resetPath: "POST", "/v1/begin": "POST"} {
		w := call(startNode(t).handler(withRoles()), method, path+"?dry_run=true", `{}`, asFull, asJSON)
		if w.Code != http.StatusBadRequest || !strings.Contains(w.Body.String(), "cannot ask for a dry run") {
			t.Errorf("%s %s: status %d, %s", method, path, w.Code, w.Body)
		}
	}
}

func TestSupportMayOnlyChangeOneCustomerForAWhile(t *testing.T) {
	const raise = `{"overrides":{"m":{"temporary":{"limit":9,"until":"2099-01-01"}}}}`
	const raisePool = `{"overrides":{"pool":{"temporary":{"limit":90,"until":"2099-01-01"}}}}`
	for _, c := range []struct {
		path, body string
		status     int
	}{
		{"/v1/accounts/acme", raisePool, 200},
		{"/v1/dry-run/accounts/acme", raisePool, 200},
		{"/v1/clients/ip:192.0.2.1", raise, 200},
		{"/v1/clients/ip:192.0.2.0%2F24", raise, 403},
		{"/v1/clients/0.0.0.0%2F0", raise, 403},
		{"/v1/accounts/acme", `{"tier":"pro"}`, 403},
		{"/v1/dry-run/accounts/acme", `{"tier":"pro"}`, 403},
		{"/v1/clients/a", `{"overrides":{"m":{"limit":9}}}`, 403},
		{"/v1/limits/pro", raise, 403},
	} {
		n := startNode(t)
		wrote := n.writes()
		w := call(n.handler(withRoles()), "PATCH", c.path, c.body, asSupport, "Content-Type: application/merge-patch+json")
		if w.Code != c.status || c.status != 200 && wrote() {
			t.Errorf("%s %s: status %d, want %d", c.path, c.body, w.Code, c.status)
		}
	}
}

func TestWarningHeaders(t *testing.T) {
	warnings := []string{`"a", \b`, "é\r\n😀"}
	h := http.Header{}
	setWarnings(h, warnings)
	if got := h.Values(WarningHeader); len(got) != 2 || got[1] != `"\u00e9\u000d\u000a\ud83d\ude00"` {
		t.Errorf("the headers are %q", got)
	}
	if got := WarningsIn(h); !slices.Equal(got, warnings) {
		t.Errorf("the warnings are %q", got)
	}
	clear(h)
	setWarnings(h, slices.Repeat([]string{strings.Repeat("x", 1000)}, 5))
	if got := WarningsIn(h); len(got) != 3 || got[2] != "3 more warnings are not shown" {
		t.Errorf("long warnings became %.40q", got)
	}
}

func TestAPutAndADeleteHaveTheirWarnings(t *testing.T) {
	const file = `
tiers: {default: [], pro: [{name: m, algorithm: fixed_window, limit: 7, window: month}]}
clients: {a: {tier: pro}}`
	for _, method := range []string{"PUT", "DELETE"} {
		w := call(startWith(t, file, node.Config{}).handler(Config{}), method, "/v1/clients/a", `{"tier":"default"}`)
		if len(WarningsIn(w.Header())) == 0 {
			t.Errorf("%s does not warn of the lost quota: %d %v", method, w.Code, w.Header())
		}
	}
}
