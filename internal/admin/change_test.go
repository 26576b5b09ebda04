package admin

import (
	"net/http"
	"slices"
	"strings"
	"testing"
)

// changer is a store that records the calls of Change.
type changer struct {
	store

	changes  []Change
	warnings []string
}

func (c *changer) Change(change Change) (Outcome, error) {
	c.changes = append(c.changes, change)
	return Outcome{DryRun: change.DryRun, Body: change.Body, Warnings: c.warnings}, nil
}

func (c *changer) handler() http.Handler {
	cfg := withRoles(&c.store)
	cfg.Rules = c
	return New(cfg)
}

const (
	asFull    = "Authorization: Bearer " + fullToken
	asSupport = "Authorization: Bearer " + supportToken
	asJSON    = "Content-Type: application/json"
)

func TestWaysToAskForADryRun(t *testing.T) {
	const refused = "refused"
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
			c := &changer{}
			w := call(c.handler(), method, target, `{"tier":"pro"}`, asFull, asJSON)
			got := refused
			if len(c.changes) == 1 && c.changes[0].Entity.Name == "a/b" {
				got = map[bool]string{true: "tried", false: "made"}[c.changes[0].DryRun]
			}
			if got != want || (w.Code >= 400) != (want == refused) {
				t.Errorf("%s %s was %s with status %d, want it %s", method, target, got, w.Code, want)
			}
		}
	}
}

func TestNoWriteIgnoresADryRunParameter(t *testing.T) {
	for path, method := range map[string]string{blockedPath: "PATCH", resetPath: "POST", "/v1/begin": "POST"} {
		w := call(new(changer).handler(), method, path+"?dry_run=true", `{}`, asFull, asJSON)
		if w.Code != http.StatusBadRequest || !strings.Contains(w.Body.String(), "cannot ask for a dry run") {
			t.Errorf("%s %s: status %d, %s", method, path, w.Code, w.Body)
		}
	}
}

func TestSupportMayOnlyChangeOneCustomerForAWhile(t *testing.T) {
	const raise = `{"overrides":{"m":{"temporary":{"limit":9,"until":"2099-01-01"}}}}`
	for _, c := range []struct {
		path, body string
		status     int
	}{
		{"/v1/accounts/acme", raise, 200},
		{"/v1/dry-run/accounts/acme", raise, 200},
		{"/v1/clients/ip:192.0.2.1", raise, 200},
		{"/v1/clients/ip:192.0.2.0%2F24", raise, 403},
		{"/v1/clients/0.0.0.0%2F0", raise, 403},
		{"/v1/accounts/acme", `{"tier":"pro"}`, 403},
		{"/v1/dry-run/accounts/acme", `{"tier":"pro"}`, 403},
		{"/v1/clients/a", `{"overrides":{"m":{"limit":9}}}`, 403},
		{"/v1/limits/pro", raise, 403},
	} {
		rules := &changer{}
		w := call(rules.handler(), "PATCH", c.path, c.body, asSupport, "Content-Type: application/merge-patch+json")
		if w.Code != c.status || c.status != 200 && len(rules.changes) > 0 {
			t.Errorf("%s %s: status %d, want %d", c.path, c.body, w.Code, c.status)
		}
	}
}

func TestWarningHeaders(t *testing.T) {
	c := &changer{warnings: []string{`"a", \b`, "é\r\n😀"}}
	for _, method := range []string{"PUT", "DELETE"} {
		h := call(c.handler(), method, "/v1/accounts/a", "{}", asFull).Header()
		if got := h.Values(WarningHeader); len(got) != 2 || got[1] != `"\u00e9\u000d\u000a\ud83d\ude00"` {
			t.Errorf("%s has the headers %q", method, got)
		}
		if got := WarningsIn(h); !slices.Equal(got, c.warnings) {
			t.Errorf("%s has the warnings %q", method, got)
		}
	}
	c.warnings = slices.Repeat([]string{strings.Repeat("x", 1000)}, 5)
	got := WarningsIn(call(c.handler(), "PUT", "/v1/accounts/a", "{}", asFull).Header())
	if len(got) != 3 || got[2] != "3 more warnings are not shown" {
		t.Errorf("long warnings became %.40q", got)
	}
}
