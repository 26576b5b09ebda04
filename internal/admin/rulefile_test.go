package admin

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"github.com/ringlimit/ringlimit/internal/node"
	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/rulestore/rulebook"
	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
)

func hashing() node.Config {
	return node.Config{Names: rules.HashedNames, Secret: []byte("the secret of the test cluster")}
}

// postOK sends a POST, and decodes its response.
func postOK[T any](t *testing.T, h http.Handler, path, body string, headers ...string) (result T) {
	t.Helper()
	w := call(h, "POST", path, body, append(headers, asJSON)...)
	if err := json.Unmarshal(w.Body.Bytes(), &result); err != nil || w.Code != 200 {
		t.Fatalf("%s %s: %d %s", path, body, w.Code, w.Body)
	}
	return result
}

const wholeFile = `{
	"tiers": {"team": [{"name": "m", "algorithm": "fixed_window", "limit": 9, "window": "month"}], "none": []},
	"accounts": {"acme": {"tier": "team"}},
	"clients": {"sk_1": {"tier": "team", "secret": true}, "sk_2": {"tier": "team"}, "ann": {"tier": "team", "secret": false}},
	"domains": {"edge": {"descriptors": [{"key": "user"}]}},
	"blocked": [{"client": "sk_3"}, {"ip": "192.0.2.1", "reason": "abuse"}],
	"exempt": [{"route": "GET /healthz"}]}`

func TestAFileIsStoredLikeItsItemsButInOneWrite(t *testing.T) {
	file, err := rules.Parse("file", []byte(wholeFile))
	if err != nil {
		t.Fatal(err)
	}
	for _, cfg := range []node.Config{{}, hashing()} {
		n := startWith(t, testRules, cfg)
		h := n.handler(Config{})
		before := n.RulesSummary().Version
		if tried := postOK[rulebook.Applied](t, h, DryRunApplyPath, wholeFile); len(tried.Written) != 10 || n.RulesSummary().Version != before {
			t.Errorf("the dry run returned %+v, and left %s", tried, n.LimitsJSON())
		}
		applied := postOK[rulebook.Applied](t, h, ApplyPath, wholeFile)
		if len(applied.Written) != 10 || applied.Kept != 2 || !slices.Contains(applied.Written, "client/(secret)") {
			t.Errorf("got %+v", applied)
		}
		if writes := n.RulesSummary().Version - before; writes != 1 {
			t.Errorf("the file took %d writes", writes)
		}
		stored := string(n.LimitsJSON())
		for name := range file.Entities() {
			call(h, "PUT", EntityPath(name), string(rulebook.RequestBody(file, name)))
		}
		if byItem := string(n.LimitsJSON()); byItem != stored {
			t.Errorf("the file has stored\n%s, but its items\n%s", stored, byItem)
		}
		wrote := n.writes()
		if again := postOK[rulebook.Applied](t, h, ApplyPath, wholeFile); again.Unchanged != 10 || wrote() {
			t.Errorf("the same file again: %+v", again)
		}
	}
}

func TestARefusedItemHoldsBackTheWholeFile(t *testing.T) {
	n := startWith(t, testRules+"clients: {ann: {tier: pro, secret: false}}", hashing())
	wrote := n.writes()
	for item, want := range map[string]string{
		`"ann": {"tier": "new", "secret": true}`:                                               "client/(secret): secret: cannot be set",
		`"sk_1": {"rules": [{"name": "a", "route_pattern": "/users/:id", "unlimited": true}]}`: "client/sk_1: rules[0].route_pattern: ",
		`"sk_1": {"tier": "unknown"}`:                                                          "clients.sk_1.tier: ",
	} {
		for _, path := range []string{ApplyPath, DryRunApplyPath} {
			w := call(n.handler(Config{}), "POST", path, `{"tiers": {"new": []}, "blocked": [{"client": "eve"}], "clients": {`+item+`}}`, asJSON)
			if w.Code != 400 || !strings.Contains(w.Body.String(), want) || wrote() {
				t.Errorf("%s %s: %d %s", path, item, w.Code, w.Body)
			}
		}
	}
}

func TestAFileShortensNoBan(t *testing.T) {
	n := startWith(t, testRules+`blocked: [{client: sk_1}, {ip: "2001:db8::1"}]`, hashing())
	wrote := n.writes()
	const file = `{"blocked": [
		{"client": "sk_1", "until": "2099-01-01"}, {"ip": "2001:db8::2", "until": "2099-01-01"}, {"client": "old", "until": "2001-01-01"}]}`
	if applied := postOK[rulebook.Applied](t, n.handler(Config{}), ApplyPath, file); applied.Skipped != 3 || wrote() {
		t.Errorf("got %+v, and the rules %s", applied, n.LimitsJSON())
	}
}

func TestTheKeysOfAFileStayOutOfTheLogs(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		n := startWith(t, "tiers: {default: []}", hashing())
		h := n.handler(Config{})
		postOK[rulebook.Applied](t, h, ApplyPath, wholeFile)
		applied := postOK[rulebook.Applied](t, h, ApplyPath, `{"tiers": {"none": []}, "clients": {"sk_2": {"tier": "none"}}}`)
		if len(applied.Warnings) != 1 || !strings.Contains(applied.Warnings[0], "client/sk_2") {
			t.Errorf("the warnings are %q", applied.Warnings)
		}
		kept := n.log.String() + n.audit.String() + string(n.LimitsJSON()) + get200(t, h, "/v1/history")
		if strings.Contains(kept, "sk_") || !strings.Contains(kept, "unintended consequences") || !strings.Contains(kept, "tier/team") {
			t.Errorf("the node has kept %s", kept)
		}
	})
}

func TestOnlyTheRoleFullMaySendAHugeFile(t *testing.T) {
	h := startNode(t).handler(withRoles())
	for shown, want := range map[string]int{readToken: 413, fullToken: 200} {
		r := httptest.NewRequest("POST", "http://localhost"+DryRunApplyPath, strings.NewReader(wholeFile))
		r.ContentLength = maxReadersFile + 1
		r.Header.Set("Content-Type", "application/json")
		r.Header.Set(tokenHeader, shown)
		w := httptest.NewRecorder()
		h.ServeHTTP(w, r)
		if w.Code != want {
			t.Errorf("%s: %d %s", shown, w.Code, w.Body)
		}
	}
}

func TestADiffNamesOnlyTheKeysOfTheFile(t *testing.T) {
	const active = `{"tiers": {"a": [], "b": []}, "blocked": [{"client": "sk_3", "secret": true}],
		"clients": {"sk_1": {"tier": "a", "secret": true}, "sk_2": {"tier": "a", "secret": true}}}`
	for _, cfg := range []node.Config{{}, hashing()} {
		n := startWith(t, active, cfg)
		h := n.handler(Config{})
		for _, same := range []string{active, string(n.LimitsJSON())} {
			if diff := postOK[Diff](t, h, DiffPath, same); len(diff.Changes) > 0 {
				t.Errorf("%s differs: %v", same, diff.Changes)
			}
		}
		diff := postOK[Diff](t, h, DiffPath, `{"tiers": {"a": [], "b": []}, "clients": {"sk_1": {"tier": "b", "secret": true}}}`)
		text := fmt.Sprint(diff.Changes)
		if len(diff.Changes) != 3 || !strings.Contains(text, `client/sk_1: tier: "a" -> "b"`) || strings.Count(text, "sk_") != 1 {
			t.Errorf("got %s", text)
		}
	}
}
