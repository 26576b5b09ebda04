package conformance

import (
	"encoding/json"
	"io"
	"net/http"
	"runtime/pprof"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/getkin/kin-openapi/openapi3filter"

	"github.com/ringlimit/ringlimit/internal/server/settings"
)

func TestRealTrafficMatchesTheDescription(t *testing.T) {
	c := &checker{t: t, doc: loadDescription(t), seen: map[outcome]bool{}, samples: map[endpoint]request{}}
	openapi3filter.RegisterBodyDecoder("application/jsonl", decodeJSONLines)
	n := startNode(t, func(s *settings.Settings) {
		s.MaxRetryWait = time.Minute
		s.IgnorePathCase = true
		s.Names = "hashed"
		s.SecretFiles = []string{tempFile(t, "the secret of the test cluster")}
	})
	c.checks(n)
	c.holds(n)
	c.waiters(n)
	c.middleware(n)
	c.gateways(n)
	c.ruleChanges(n)
	c.patchesAndDryRuns(n)
	c.ruleFiles(n)
	c.cluster(n)
	c.diagnostics(n)
	c.withoutRoomForHolds()
	c.withoutQuorum()
	c.backups()
	c.authentication()
	c.badBodies(n)
	c.otherMethods(n)
	c.afterLeaving(n)
	c.requireCoverage()
}

// expectText is like expect, and also checks that the body contains some texts.
func (c *checker) expectText(n *node, status int, r request, texts ...string) {
	c.t.Helper()
	body := string(c.expect(n, status, r).body)
	for _, text := range texts {
		if !strings.Contains(body, text) {
			c.t.Errorf("%v: the response lacks %s: %.500s", r, text, body)
		}
	}
}

// field returns a string field of a JSON response.
func (c *checker) field(resp response, name string) string {
	c.t.Helper()
	var fields map[string]any
	err := json.Unmarshal(resp.body, &fields)
	value, ok := fields[name].(string)
	if !ok {
		c.t.Fatalf("no field %s in %s: %v", name, resp.body, err)
	}
	return value
}

func (c *checker) checks(n *node) {
	check := func(body string, texts ...string) {
		c.t.Helper()
		c.expectText(n, 200, api("POST", "/v1/check", body), texts...)
	}
	check(`{"key":"alice","cost":90}`, `"allowed":true`, `"source":"owner"`)
	check(`{"key":"alice","cost":90}`, `"allowed":false`, `"retry_after_ms"`)
	check(`{"key":"near","cost":90}`, `"remaining":10`)
	c.expectText(n, 200, api("POST", "/v1/usage", `{"key":"near"}`), `"limit":100,"used":`)
	c.expectText(n, 200, admin("POST", "/v1/lookup", `{"key":"near"}`), `"state":"open"`, `"ringlimit reset near"`)
	c.expectText(n, 200, admin("POST", "/v1/lookup", `{"search":"alice"}`), `"subject":{"kind":"key","name":"alice"}`, `"denials"`)
	c.expectText(n, 200, admin("POST", "/v1/lookup/reset", `{"subject":{"kind":"key","name":"near"},"dry_run":true}`), `"cleared":[{`)
	c.expect(n, 400, admin("POST", "/v1/lookup/reset", `{"subject":{"kind":"address","name":"near"}}`))
	c.expectText(n, 200, admin("POST", "/v1/lookup", `{"key":"bob","tier":"several","route":"GET /a","ip":"192.0.2.1","attributes":{"team":"x"}}`), `"shadow":true`)
	check(`{"key":"bob","cost":101}`, `"reason":"cost_exceeds_limit"`)
	check(`{"key":"bob","tier":"several"}`, `"reason":"missing_dimension"`)
	check(`{"key":"bob","tier":"several","route":"GET /a","ip":"192.0.2.1","attributes":{"team":"x"},"secret":true,"peek":true,"explain":true}`,
		`"limits"`, `"shadow":true`, `"explain"`)
	check(`{"key":"bob","explain":true,"limit":{"name":"login","algorithm":"fixed_window","starts":"first_request","limit":5,"window_s":60}}`,
		`"rule":"login"`, `"level":"caller"`)
	check(`{"key":"nina","ip":"192.0.2.7","claimed":true,"attributes":{"team":null}}`, `"allowed":true`)
	const nulls = `{"key":"nina","route":null,"cost":null,"tier":null,"ip":null,"attributes":null,"secret":null,"claimed":null,"limit":null}`
	for _, path := range []string{"/v1/check", "/v1/refund", "/v1/reset", "/v1/usage"} {
		c.expect(n, 200, api("POST", path, nulls))
	}
	check(`{"key":"exempt","explain":true}`, `"unlimited":true`)
	check(`{"key":"bob","tier":"queue"}`)
	check(`{"key":"bob","tier":"queue"}`, `"delay_ms"`)
	c.expectText(n, 400, api("POST", "/v1/check", `{"key":"bob","tier":"unknown"}`), `"field":"tier"`)

	c.expectText(n, 200, api("POST", "/v1/checks", `{"checks":[{"key":"bob","explain":true},{"key":"bob","tier":"unknown"}]}`),
		`"allowed":true`, `"error"`)
	c.expect(n, 200, api("POST", "/v1/refund", `{"key":"alice","cost":5}`))
	c.expectText(n, 200, api("POST", "/v1/reset",
		`{"key":"dora","tier":"several","route":"GET /a","cost":1,"ip":"192.0.2.9","attributes":{"team":"y"},"secret":true,"rule":"team"}`), `["team"]`)
	c.expectText(n, 200, api("POST", "/v1/reset", `{"domain":"resets","descriptors":["user=ann"]}`), `["user"]`)
	c.expectText(n, 200, admin("GET", "/v1/descriptors?domain=resets&descriptor=user%3Dann", ""), `"owner"`)
	c.expect(n, 400, admin("GET", "/v1/descriptors?domain=unknown&descriptor=user%3Dann", ""))
	c.expect(n, 200, api("POST", "/v1/refund",
		`{"key":"bob","tier":"several","route":"GET /a","ip":"192.0.2.1","attributes":{"team":"x"},"secret":true}`))
}

func (c *checker) holds(n *node) {
	c.expectText(n, 200, api("POST", "/v1/reserve", `{"key":"carol","estimate":30,"ttl_s":600,"explain":true}`), `"held":30`)
	slot := api("POST", "/v1/reserve", `{"key":"carol","tier":"slots","cost":1,"ttl_s":600}`)
	hold := c.field(c.expect(n, 200, slot), "hold")
	c.expectText(n, 200, slot, `"reason":"in_use"`)
	c.expectText(n, 200, admin("GET", "/v1/keys/carol?tier=slots", ""), `"holders"`)
	c.expectText(n, 200, api("POST", "/v1/renew", `{"holds":["`+hold+`","ended"],"ttl_s":600}`), `["ended"]`)
	c.expect(n, 200, api("POST", "/v1/settle", `{"hold":"`+hold+`","cost":0}`))
	c.expect(n, 404, api("POST", "/v1/settle", `{"hold":"ended"}`))

	c.expectText(n, 200, api("POST", "/v1/reserves", `{"reserves":[{"key":"carol","cost":1},{"key":"carol","tier":"unknown"}]}`), `"hold"`, `"error"`)
	c.expectText(n, 200, api("POST", "/v1/settles", `{"settles":[{"hold":"`+hold+`","cost":0},{"hold":"ended"}]}`), `"settled"`, `"status":404`)
}

func (c *checker) waiters(n *node) {
	const group = `"checks":[{"key":"model","limit":{"name":"calls","algorithm":"concurrency","limit":1}},
		{"key":"model","limit":{"name":"tokens","algorithm":"token_bucket","limit":100,"window_s":3600,"estimate":10}}]`
	acquire := func(fields string, texts ...string) {
		c.t.Helper()
		c.expectText(n, 200, api("POST", "/v1/acquire", `{"open":false,"waiters":[{`+group+fields+`}]}`), texts...)
	}
	acquire(`,"cost":90,"hold":true,"split_hold":true,"ttl_s":600,"priority":1,"fall_back":true,"ticket":null`, `"hold"`, `"slots_hold"`)
	acquire(`,"cost":90,"hold":true`, `"ticket"`)
	acquire(`,"cost":101,"hold":true,"max_wait_ms":1000`, `"final":true`)
	acquire(``, `"error"`)
	c.expect(n, 200, api("POST", "/v1/check", `{"key":"paced","cost":100}`))
	c.expectText(n, 200, api("POST", "/v1/acquire", `{"waiters":[{"checks":[{"key":"paced"}]}]}`), `"pace"`)
	c.expect(n, 200, api("POST", "/v1/pause", `{`+group+`,"duration_ms":1000}`))
}

func (c *checker) middleware(n *node) {
	slot := api("POST", "/v1/check", `{"key":"frank","tier":"slots","response":true,"ttl_s":600,"estimate":5,"explain":true}`)
	hold := c.field(c.expect(n, 200, slot), "hold")
	c.expectText(n, 200, slot, `"status":429`, `"Retry-After"`, `"body"`)
	c.expect(n, 200, api("POST", "/v1/settle", `{"hold":"`+hold+`"}`))
	c.expectText(n, 200, api("POST", "/v1/check", `{"key":"exempt","response":true}`), `"headers":{}`)
	c.expectText(n, 400, api("POST", "/v1/check", `{"response":true}`), `"field":"key"`)
	c.expectText(n, 200, api("POST", "/v1/checks", `{"checks":[
		{"key":"frank","tier":"slots","response":true,"ttl_s":600},{"key":"frank","tier":"unknown","response":true},{"key":null,"response":true}]}`),
		`"hold"`, `"RateLimit-Limit":"100"`, `"field":"key"`)
}

func (c *checker) gateways(n *node) {
	for _, path := range []string{"/v1/authorize", "/v1/authorize/orders"} {
		r := api("GET", path, "").with("X-API-Key", "dave")
		forwarded := r.with("X-Forwarded-Method", "GET").with("X-Forwarded-Uri", "/a").with("X-Forwarded-For", "192.0.2.1")
		c.expect(n, 200, r)
		c.expect(n, 200, forwarded.with("X-Original-Method", "GET").with("X-Original-URI", "/a"))
		c.expect(n, 400, forwarded.with("X-Original-Method", "GET").with("X-Original-URI", "/b"))
		c.expect(n, 200, api("POST", path, "").with("X-API-Key", "dave"))
	}
	held := c.expect(n, 200, api("GET", "/v1/authorize?hold=10m&deny_status=403", "").with("X-API-Key", "one-at-a-time"))
	if held.header.Get("Ringlimit-Hold") == "" {
		c.t.Error("/v1/authorize?hold did not return a hold")
	}
	c.expect(n, 200, api("POST", "/v1/check", `{"key":"erin","cost":100,"secret":true}`))
	denied := c.expect(n, 429, api("GET", "/v1/authorize", "").with("X-API-Key", "erin"))
	if denied.header.Get("X-Should-Retry") != "false" {
		c.t.Error("a denial with a wait of an hour lacks X-Should-Retry: false")
	}
	c.expect(n, 429, api("GET", "/v1/authorize/orders", "").with("X-API-Key", "erin"))
	c.expect(n, 403, api("GET", "/v1/authorize?deny_status=403", "").with("X-API-Key", "erin"))
}

// Together, these bodies use every field of a rule, a client, a domain and a region.
const (
	tierBody = `{"rules":[
		{"name":"daily","route_pattern":"GET /a","by":["client","route"],"algorithm":"fixed_window","limit":100,"window":"day",
		 "timezone":"Europe/Berlin","count":"requests","on_failure":"deny","durability":"sync","scope":"global",
		 "on_missing":"deny","retry_jitter":"none","priority":1,"shadow":true},
		{"name":"tokens","algorithm":"token_bucket","limit":100,"window_s":60,"burst":10,"estimate":5,"always":true},
		{"name":"queue","by":["ip"],"algorithm":"leaky_bucket","limit":1,"window":"1s","delay":false},
		{"name":"exports","route_pattern":"POST /exports","algorithm":"fixed_window","limit":2,"window":"1h","starts":"first_request","block_for":"1h"},
		{"name":"health","route_pattern":"/health","unlimited":true}]}`
	clientBody    = `{"tier":"queue","rules":[{"name":"own","algorithm":"concurrency","limit":5}]}`
	overridesBody = `{"account":"acme","billing_day":17,"overrides":{"tokens":{"burst":20,"estimate":9,"until":"2099-01-01T00:00:00Z"},
		"daily":{"limit":900,"window":"month","timezone":"UTC","on_failure":"allow","durability":"auto"}}}`
	accountBody = `{"tier":"queue","billing_day":17}`
	domainBody  = `{"domain":"edge","descriptors":[
		{"key":"user","value":"a*","share_threshold":true,"shadow_mode":true,"quota_mode":true,"detailed_metric":true,
		 "value_to_metric":true,"metadata":{"plan":"gold"},
		 "rate_limit":{"name":"users","unit":"minute","unit_multiplier":5,"requests_per_unit":10,"overdraft":"never"},
		 "descriptors":[{"key":"path","rate_limit":{"unlimited":true,"replaces":[{"name":"users"}]}}]},
		{"key":"model","rate_limit":{"algorithm":"token_bucket","window":"1m","requests_per_unit":10,"burst":5,
		 "on_failure":"allow","durability":"none","estimate":2,"longest":"5m"}}]}`
	regionsBody = `{"eu":{"weight":2,"connect":["eu.invalid:7705"]},"us":{"gone":true}}`
)

const raiseBody = `{"limit":50,"burst":60,"until":"2099-01-01T00:00:00Z","reason":"ticket 81"}`

func (c *checker) ruleChanges(n *node) {
	resources := map[string]string{
		"/v1/limits/pro":    tierBody,
		"/v1/clients/a%2Fb": clientBody,
		"/v1/accounts/acme": accountBody,
		"/v1/domains/edge":  domainBody,
		"/v1/regions":       regionsBody,

		"/v1/blocked/ip=203.0.113.0%2F24":          `{"until":"2099-01-01T00:00:00Z"}`,
		"/v1/exempt/client=probe&route=%2Fhealthz": `{}`,
		"/v1/raises/client=alice&rule=sms":         raiseBody,
	}
	for path, body := range resources {
		put := admin("PUT", path, body)
		c.expect(n, 404, admin("GET", path, ""))
		created := c.expect(n, 201, put.with("If-None-Match", "*"))
		c.expect(n, 412, put.with("If-None-Match", "*"))
		c.expect(n, 200, put.with("If-Match", created.header.Get("Ringlimit-ETag")))
		c.conditionalReads(n, path)
	}
	c.expectText(n, 200, admin("PATCH", "/v1/blocked", `{"add":["198.51.100.0/28"],"reason":"drop"}`), `"added":1`)
	c.expect(n, 400, admin("PATCH", "/v1/blocked", `{"add":["alice"]}`))
	c.expectText(n, 200, admin("PATCH", "/v1/blocked", `{"add":["10.0.0.0/8"],"dry_run":true}`), `"examples"`, `includes private addresses`)
	c.expect(n, 201, admin("PUT", "/v1/blocked/ip=198.51.100.1", `{}`))
	c.expectText(n, 200, admin("POST", "/v1/preview/blocked", `{"action":"unblock","entry":"ip=198.51.100.1"}`), `"possible":true`, `"source":"list"`)
	c.expectText(n, 200, admin("POST", "/v1/preview/blocked", `{"action":"unblock","entry":"ip=198.51.100.0/28"}`), `"possible":false`)
	c.expect(n, 400, admin("POST", "/v1/preview/blocked", `{"action":"block","entry":"alice"}`))
	c.expectText(n, 200, admin("GET", "/v1/bans", ""), `"entry":"ip=198.51.100.1"`, `"etag"`, `"published":1`)
	c.expect(n, 400, admin("GET", "/v1/bans?max=many", ""))
	c.expect(n, 201, admin("PUT", "/v1/blocked/ip=198.51.100.2", `{}`))
	unban := admin("POST", "/v1/unban", `{"entry":"ip=198.51.100.2","visitor":true}`)
	c.expect(n, 412, unban.with("If-Match", `"outdated"`))
	c.expectText(n, 200, unban, `"ended":true`, `"still_blocked_by":["198.51.100.0/28"]`)
	c.expect(n, 404, unban.with("If-Match", `"outdated"`))
	c.expectText(n, 200, admin("POST", "/v1/unban", `{"entry":"ip=198.51.100.0/28"}`), `"ended":false`, `"source":"list"`)
	c.conditionalReads(n, "/v1/blocked")
	c.conditionalReads(n, "/v1/exempt")
	c.expectText(n, 200, admin("GET", "/v1/raises", ""), `"etag"`, `"total":1`)
	c.expectText(n, 200, admin("GET", "/v1/raises?max=0", ""), `"raises":[]`, `"total":1`)
	c.expect(n, 400, admin("GET", "/v1/raises?max=many", ""))
	c.expectText(n, 200, admin("POST", "/v1/lookup", `{"key":"alice"}`), `"raises"`, `"reason":"ticket 81"`)
	c.expectText(n, 200, admin("GET", "/v1/keys/alice?ip=203.0.113.9", ""), `"reason":"blocked"`)
	c.expectText(n, 200, api("POST", "/v1/check", `{"ip":"203.0.113.9","response":true}`), `"reason":"blocked"`, `"status":429`)
	c.expectText(n, 200, admin("GET", "/v1/keys/probe?route=/healthz", ""), `"exempt":true`)
	c.expect(n, 201, admin("PUT", "/v1/clients/acme", overridesBody))
	c.expectText(n, 200, admin("GET", "/v1/clients/acme", ""), `"overrides"`, `"billing_day"`)
	c.expect(n, 204, admin("DELETE", "/v1/clients/acme", ""))
	c.expect(n, 200, api("POST", "/v1/usage", `{"attributes":{"account":"acme"}}`))
	c.expectText(n, 200, admin("POST", "/v1/lookup", `{"attributes":{"account":"acme"}}`), `"account_tier":"queue"`)
	c.conditionalReads(n, "/v1/limits")
	c.expectText(n, 200, admin("GET", "/v1/limits", ""), `"clients"`, `"domains"`, `"regions"`)
	c.expectText(n, 200, api("GET", "/v1/limits", ""), `"tiers"`, `"regions"`)
	c.expect(n, 200, api("GET", "/v1/limits/pro", ""))
	c.expect(n, 404, api("GET", "/v1/limits/unknown", ""))

	c.expect(n, 200, admin("PUT", "/v1/limits/pro", `{"route_pattern":"GET /a","algorithm":"token_bucket","limit":5,"window":"1s"}`))
	c.expect(n, 201, admin("PUT", "/v1/clients/api-key", `{"tier":"queue","secret":true}`))
	c.conditionalReads(n, "/v1/clients/api-key")
	c.expectText(n, 400, admin("PUT", "/v1/limits/pro", `{"name":"a","limit":-1}`), `"errors"`)
	c.expectText(n, 409, admin("DELETE", "/v1/limits/queue", ""), `"clients"`)

	for path := range resources {
		remove := admin("DELETE", path, "")
		c.expect(n, 400, remove.with("If-Match", "unquoted"))
		c.expect(n, 412, remove.with("If-Match", `"outdated"`))
		c.expect(n, 204, remove)
		c.expect(n, 404, remove)
	}
}

func (c *checker) conditionalReads(n *node, path string) {
	get := admin("GET", path, "")
	etag := c.expect(n, 200, get).header.Get("ETag")
	c.expect(n, 304, get.with("If-None-Match", etag))
	c.expect(n, 412, get.with("If-Match", `"outdated"`))
	c.expect(n, 206, get.with("Range", "bytes=0-3"))
	c.expect(n, 416, get.with("Range", "bytes=1000000-"))
}

func (c *checker) ruleFiles(n *node) {
	const file = `{"tiers":{"from-a-file":[]},"clients":{"frank":{"tier":"from-a-file"}}}`
	c.expectText(n, 200, admin("POST", "/v1/dry-run/apply", file), `"dry_run":true`, `"client/frank"`)
	c.expectText(n, 200, admin("POST", "/v1/diff", file), `"entity":"client/frank"`)
	c.expectText(n, 200, admin("POST", "/v1/apply", file), `"client/frank"`)
	c.expectText(n, 200, admin("POST", "/v1/explain", `{"key":"frank","attributes":{"account":"acme"}}`), `"client":"frank"`, `"applies":true`)
	c.expectText(n, 200, admin("POST", "/v1/explain", `{"domain":"resets","descriptors":["user=ann"]}`), `"rate_limit"`)
}

func (c *checker) cluster(n *node) {
	c.expect(n, 200, api("GET", "/livez", ""))
	c.expect(n, 200, api("GET", "/readyz", ""))
	c.expect(n, 200, api("OPTIONS", "/livez", ""))
	c.expect(n, 200, api("OPTIONS", "/readyz", ""))
	c.expect(n, 200, api("GET", "/readyz?serving", ""))
	c.expect(n, 200, admin("GET", "/v1/keys/alice?route=GET+/a&ip=192.0.2.1&attribute=org=acme&attribute=team=a", ""))
	c.expect(n, 200, admin("GET", "/v1/keys/exempt", ""))
	c.expect(n, 400, admin("GET", "/v1/keys/alice?unknown=1", ""))
	c.expect(n, 200, admin("GET", "/v1/status", ""))
	c.expect(n, 200, admin("GET", "/v1/top", ""))
	c.expectText(n, 200, admin("GET", "/v1/usage/all", ""), `"counter"`, `{"done":true}`)
	c.expect(n, 200, admin("GET", "/v1/usage/all?tier=default&rule=a&above=0.8&blocked=true", ""))
	c.expect(n, 400, admin("GET", "/v1/usage/all?above=80", ""))
	c.expectText(n, 200, admin("GET", "/v1/usage/all?previous=true", ""), `{"done":true}`)
	c.expectText(n, 200, admin("POST", "/v1/usage/all?previous=true", `{"account":"acme"}`), `{"done":true}`)
	c.expect(n, 400, admin("POST", "/v1/usage/all?previous=true", `{}`))
	c.expect(n, 200, admin("GET", "/v1/history", ""))
	c.expect(n, 200, admin("GET", "/v1/session", ""))
	c.expect(n, 200, admin("GET", "/v1/members", ""))
	c.expect(n, 200, admin("GET", "/v1/ring", ""))
	c.expect(n, 409, admin("POST", "/v1/begin", ""))
	c.expect(n, 204, admin("POST", "/v1/confirm", ""))
}

func (c *checker) diagnostics(n *node) {
	c.expect(n, 200, admin("GET", "/", ""))
	c.expect(n, 200, admin("GET", "/dashboard.css", ""))
	c.expect(n, 301, admin("GET", "/index.html", ""))
	c.expect(n, 404, admin("GET", "/unknown.js", ""))
	c.expect(n, 200, admin("GET", "/metrics", ""))
	c.expect(n, 200, admin("GET", "/debug/pprof/", ""))
	c.expect(n, 200, admin("GET", "/debug/pprof/heap", ""))
	c.expect(n, 200, admin("GET", "/debug/pprof/goroutine?debug=1", ""))
	c.expect(n, 400, admin("GET", "/debug/pprof/heap?debug=3", ""))
	c.expect(n, 404, admin("GET", "/debug/pprof/unknown", ""))
	c.expect(n, 200, admin("GET", "/debug/pprof/profile?seconds=1", ""))
	c.expect(n, 400, admin("GET", "/debug/pprof/profile?seconds=0", ""))

	if err := pprof.StartCPUProfile(io.Discard); err != nil {
		c.t.Fatal(err)
	}
	defer pprof.StopCPUProfile()
	c.expect(n, 409, admin("GET", "/debug/pprof/profile?seconds=1", ""))
}

// withoutQuorum uses a node that waits for a second node. It has no owners, so on_failure makes its decisions.
func (c *checker) withoutQuorum() {
	n := startNode(c.t, func(s *settings.Settings) { s.Expect = 2 })
	c.expect(n, 503, api("GET", "/readyz?serving", ""))
	c.expect(n, 503, api("OPTIONS", "/readyz?serving", ""))
	c.expectText(n, 200, api("POST", "/v1/check", `{"key":"alice"}`), `"source":"fallback"`)
	c.expectText(n, 200, api("POST", "/v1/check", `{"key":"fail-closed"}`), `"reason":"unavailable"`)
	c.expectText(n, 503, api("GET", "/v1/authorize", "").with("X-API-Key", "fail-closed"), `"violated-policies"`)
	c.expectText(n, 200, api("POST", "/v1/refund", `{"key":"alice","cost":1}`), `"source":"fallback"`)
	c.expect(n, 424, api("POST", "/v1/refund", `{"key":"bob"}`))
	c.expect(n, 503, api("POST", "/v1/usage", `{"key":"alice"}`))
	c.expectText(n, 200, admin("GET", "/v1/status", ""), `"waiting"`)
	c.expect(n, 200, admin("POST", "/v1/begin", ""))
}

func (c *checker) backups() {
	const token = "token-for-the-admin"
	withToken := func(r request) request { return r.with("Authorization", "Bearer "+token) }
	restore := func(file []byte) request {
		return withToken(admin("POST", "/v1/restore", string(file))).with("Content-Type", "application/octet-stream")
	}
	preview := func(file []byte) request {
		return withToken(admin("POST", "/v1/dry-run/restore?rules=replace", string(file))).with("Content-Type", "application/octet-stream")
	}
	n := startNode(c.t, func(s *settings.Settings) { s.AdminTokenFile = tempFile(c.t, token) })
	c.expect(n, 200, api("POST", "/v1/check", `{"key":"alice"}`))
	c.expect(n, 200, withToken(admin("GET", "/v1/backup?partial=true", "")))
	c.expect(n, 400, withToken(admin("GET", "/v1/backup?partial=maybe", "")))
	file := c.expect(n, 200, withToken(admin("GET", "/v1/backup", ""))).body
	c.expect(n, 200, restore(file))
	c.expectText(n, 200, preview(file), `"dry_run":true`)
	c.expectText(n, 400, preview(file[:len(file)-1]), "truncated")
	c.expectText(n, 400, restore(file[:len(file)-1]), "truncated")
	other := startNode(c.t, func(s *settings.Settings) {
		s.AdminTokenFile = tempFile(c.t, token)
		s.IgnorePathCase = true
	})
	c.expectText(other, 409, restore(file), "ignore_path_case")
	c.expectText(other, 409, preview(file), "ignore_path_case")
}

// authentication repeats a request to each endpoint on a node that requires tokens.
func (c *checker) authentication() {
	const (
		adminToken = "token-for-the-admin"
		checkToken = "token-that-may-check"
		readToken  = "token-that-may-read"
	)
	n := startNode(c.t, func(s *settings.Settings) {
		s.AdminTokenFile = tempFile(c.t, adminToken)
		s.TokenFile = tempFile(c.t, checkToken+" check\n"+readToken+" read\n")
	})
	c.expect(n, 200, api("POST", "/v1/check", `{"key":"alice"}`).with("Authorization", "Bearer "+checkToken))
	c.expect(n, 200, api("POST", "/v1/usage", `{"key":"alice"}`).with("Authorization", "Bearer "+checkToken))
	session := c.expect(n, 200, admin("POST", "/v1/session", "").with("Authorization", "Bearer "+adminToken))
	c.expect(n, 200, admin("GET", "/v1/status", "").with("Authorization", "Bearer "+c.field(session, "session")))

	for _, r := range c.samplesWithStatus(httpPort, 401) {
		wrongToken := readToken
		if strings.HasPrefix(r.path, "/v1/limits") {
			wrongToken = checkToken
		}
		c.expect(n, 401, r)
		c.expect(n, 403, r.with("Ringlimit-Token", wrongToken))
	}
	for _, r := range c.samplesWithStatus(adminPort, 401) {
		r.header = http.Header{"Host": {"ringlimit.invalid"}} // with a local Host, reading needs no token
		c.expect(n, 403, r)
		c.expect(n, 401, r.with("Authorization", "Bearer wrong"))
	}
}

func (c *checker) badBodies(n *node) {
	for on, wrongTypeStatus := range map[port]int{httpPort: 400, adminPort: 415} {
		for _, r := range c.samplesWithStatus(on, 413) {
			c.expect(n, 400, r.withBody(`{"unknown":1}`))
			c.expect(n, wrongTypeStatus, r.with("Content-Type", "text/plain"))
			// Without Expect, the node could close the connection while the client is still sending.
			tooLarge := r.withBody(strings.Repeat(" ", maxBodyBytes(r)+1))
			c.expect(n, 413, tooLarge.with("Expect", "100-continue"))
		}
	}
}

// maxBodyBytes returns the size limit that the description states for a request.
func maxBodyBytes(r request) int {
	switch {
	case strings.HasPrefix(r.path, "/v1/domains/"), r.path == "/v1/blocked":
		return 12 << 20
	case slices.Contains([]string{"/v1/apply", "/v1/dry-run/apply", "/v1/diff"}, r.path):
		return 256 << 20
	case r.port == adminPort:
		return 1 << 20
	case slices.Contains([]string{"/v1/checks", "/v1/reserves", "/v1/settles", "/v1/acquire"}, r.path):
		return 4 << 20
	case r.path == "/v1/renew":
		return 256 << 10
	}
	return 64 << 10
}

// otherMethods checks that no path accepts a method that is not described.
func (c *checker) otherMethods(n *node) {
	problem := c.doc.Components.Schemas["Problem"].Value
	for _, r := range c.samples {
		for _, method := range []string{"GET", "POST", "PUT", "PATCH", "DELETE", "OPTIONS"} {
			r.method = method
			if route, _ := findOperation(c.doc, r.port, r.build(c.t, n)); route != nil {
				continue
			}
			resp := n.send(c.t, r.withBody(""))
			if resp.status != http.StatusMethodNotAllowed || resp.header.Get("Allow") == "" {
				c.t.Errorf("%v is not described, but got status %d and Allow %q", r, resp.status, resp.header.Get("Allow"))
				continue
			}
			var body any
			if err := json.Unmarshal(resp.body, &body); err != nil {
				c.t.Errorf("%v: %v", r, err)
			}
			if err := problem.VisitJSON(body); err != nil {
				c.t.Errorf("%v: %v", r, err)
			}
		}
	}
}

// afterLeaving uses a node that has left its cluster while its ports are still open.
func (c *checker) afterLeaving(n *node) {
	c.expect(n, 201, admin("PUT", "/v1/limits/pro", tierBody))
	c.expect(n, 201, admin("PUT", "/v1/clients/a%2Fb", clientBody))
	c.expect(n, 201, admin("PUT", "/v1/accounts/acme", accountBody))
	c.expect(n, 201, admin("PUT", "/v1/domains/edge", domainBody))
	c.expect(n, 201, admin("PUT", "/v1/blocked/ip=203.0.113.0%2F24", `{}`))
	c.expect(n, 201, admin("PUT", "/v1/exempt/client=probe&route=%2Fhealthz", `{}`))
	c.expect(n, 201, admin("PUT", "/v1/raises/client=alice&rule=sms", raiseBody))
	c.expect(n, 201, admin("PUT", "/v1/regions", regionsBody))
	_ = n.server.Node().Leave(c.t.Context()) // it reports that no other node took the counters
	for _, on := range []port{httpPort, adminPort} {
		for _, route := range operations(c.doc, on) {
			id := route.Operation.OperationID
			r, ok := c.samples[endpoint{on, id}]
			if ok && route.Operation.Responses.Status(503) != nil && !notProvoked(outcome{id, 503}) {
				r.header = http.Header{}
				c.expect(n, 503, r)
			}
		}
	}
}

// samplesWithStatus returns a valid request for each operation of a port that is described to return a status.
func (c *checker) samplesWithStatus(on port, status int) []request {
	var requests []request
	for _, route := range operations(c.doc, on) {
		r, ok := c.samples[endpoint{on, route.Operation.OperationID}]
		if ok && route.Operation.Responses.Status(status) != nil {
			requests = append(requests, r)
		}
	}
	return requests
}

// notProvoked reports whether this test leaves out a described status.
func notProvoked(o outcome) bool {
	switch o.status {
	case 500, 501, 507: // these need a failing disk, another checker, or a full rule set
		return true
	case 409: // this needs other callers that keep changing the account
		return o.operationID == "patchAccount"
	case 503: // these need a node that is starting, a second node that is silent, or a caller that has hung up
		return strings.HasPrefix(o.operationID, "get") || slices.Contains([]string{"begin", "restoreBackup", "previewRestore", "previewBan", "tryRules", "diffRules", "explainRules", "confirmRules", "settle", "renew", "checkBatch"}, o.operationID)
	}
	return false
}

// requireCoverage fails for each described operation or status that no request has reached.
func (c *checker) requireCoverage() {
	for _, on := range []port{httpPort, adminPort} {
		for _, route := range operations(c.doc, on) {
			id := route.Operation.OperationID
			if _, ok := c.samples[endpoint{on, id}]; !ok {
				c.t.Errorf("%s %s was not exercised on %s", route.Method, route.Path, on)
			}
		}
	}
	for path, item := range c.doc.Paths.Map() {
		for method, operation := range item.Operations() {
			for code := range operation.Responses.Map() {
				status, _ := strconv.Atoi(code)
				if o := (outcome{operation.OperationID, status}); !c.seen[o] && !notProvoked(o) {
					c.t.Errorf("%s %s never returned status %s", method, path, code)
				}
			}
		}
	}
}

func (c *checker) withoutRoomForHolds() {
	n := startNode(c.t, func(s *settings.Settings) { s.Memory = 1 << 20 })
	reserve := api("POST", "/v1/reserve", `{"key":"carol","tier":"large","cost":1,"ttl_s":600}`)
	for range 200 {
		c.expect(n, 200, reserve)
	}
	c.expectText(n, 200, reserve, `"reason":"too_many_holds"`)
}
