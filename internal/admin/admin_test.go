package admin

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"runtime/pprof"
	"strings"
	"testing"
	"time"

	"github.com/go-json-experiment/json"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/hold"
	"github.com/ringlimit/ringlimit/internal/node"
	"github.com/ringlimit/ringlimit/limit"
)

func TestMembers(t *testing.T) {
	h := withoutNode(errJoining)
	if got := get200(t, h, "/v1/members"); got != `{"members":[]}` {
		t.Error(got)
	}
	members := []Member{{ID: "n1", State: "serving", Addr: "10.0.0.1:7700", Peer: "10.0.0.1:7702", Gossip: "10.0.0.1:7703", Owner: true, Boot: "18a", RulesVersion: 7, RulesDigest: "9f", Version: "v2.0.0", RulesFile: "4c", Secrets: []string{"9f3a1c20"}}, {ID: "n2"}}
	const want = `{"members":[{"id":"n1","state":"serving","addr":"10.0.0.1:7700","peer":"10.0.0.1:7702","gossip":"10.0.0.1:7703","owner":true,"boot":"18a","rules_version":7,"rules_digest":"9f","version":"v2.0.0","rules_file":"4c","secrets":["9f3a1c20"]},` +
		`{"id":"n2","state":"","addr":"","peer":"","gossip":"","owner":false,"boot":"","rules_version":0,"rules_digest":"","version":"","rules_file":"","secrets":[]}]}`
	if got := encoded(t, map[string][]Member{"members": members}); got != want {
		t.Errorf("%s, want %s", got, want)
	}
	if got := get200(t, startNode(t).handler(Config{}), "/v1/members"); !strings.HasPrefix(got, `{"members":[{"id":"n1","state":`) {
		t.Error(got)
	}
	if got := get200(t, h, "/metrics"); got != "metrics" {
		t.Error(got)
	}
}

// askedBy returns the request that a URL asks to locate.
func askedBy(t *testing.T, target string) limit.Request {
	t.Helper()
	req, err := locateRequest(httptest.NewRequest("GET", target, nil).URL)
	if err != nil {
		t.Fatal(err)
	}
	return req
}

func TestKey(t *testing.T) {
	rule, err := algorithm.NewRule(limit.Spec{Algorithm: limit.FixedWindow, Limit: 5, Window: time.Minute})
	if err != nil {
		t.Fatal(err)
	}
	rule.Name, rule.Tier = "global", "default"
	at := &location{Location: node.Location{Name: "cust_42", Partition: 7, Owner: "n2", Verdict: limit.Verdict{Allowed: true, Rule: rule.Public(), Limit: 5, Remaining: 3, Source: limit.SourceForwarded}}}
	shown := func() string { return string(locationJSON(at, time.Now())) }
	got := shown()
	const start = `{"key":"cust_42","partition":7,"owner":"n2","tier":"default","allowed":true,"limit":5,"remaining":3,"retry_after_ms":0,"reset_at":"`
	if !strings.HasPrefix(got, start) || !strings.HasSuffix(got, `","rule":"global","source":"owner"}`) {
		t.Error(got)
	}
	if a := askedBy(t, "/v1/keys/cust_42?route=GET+/x&tier=free&ip=::ffff:192.0.2.1"); a.Route != "GET /x" || a.Tier != "free" || a.IP.String() != "192.0.2.1" || !a.Peek {
		t.Errorf("%+v", a)
	}
	rule.Tier = "" // like that of a client's own rule
	if got := shown(); !strings.HasPrefix(got, `{"key":"cust_42","partition":7,"owner":"n2","allowed":true,`) {
		t.Error(got)
	}
	at.Holding = &hold.Holding{Shares: []hold.Share{{Node: "n1", Holds: 2, Units: 30, Oldest: time.Minute}, {Node: "n3", Holds: 1, Units: 5}}}
	const holders = `"owner":"n2","holders":[{"node":"n1","holds":2,"units":30,"oldest_ms":60000},{"node":"n3","holds":1,"units":5,"oldest_ms":0}],"allowed":true,`
	if got := shown(); !strings.Contains(got, holders) {
		t.Error(got)
	}
	at.Location = node.Location{Name: "a", Verdict: limit.Verdict{Allowed: true}}
	if got := shown(); got != `{"key":"a","allowed":true}` {
		t.Error(got)
	}
	at.Name = "ip:192.0.2.1" // the response has the key that is counted
	if got := shown(); got != `{"key":"ip:192.0.2.1","allowed":true}` {
		t.Error(got)
	}
}

func TestKeyWithAttributes(t *testing.T) {
	asked := askedBy(t, "/v1/keys/bob?attribute=org=acme&attribute=team%3Da%3Db%2Cc")
	if got := asked.Attributes; len(got) != 2 || got["org"] != "acme" || got["team"] != "a=b,c" {
		t.Errorf("attributes are %q", got)
	}
}

// Any key can be looked up, whatever characters it has.
func TestKeysOfAllKinds(t *testing.T) {
	h := startNode(t).handler(Config{})
	keyAt := func(target string) string {
		var at struct {
			Key string `json:"key"`
		}
		_ = json.Unmarshal([]byte(get200(t, h, target)), &at)
		return at.Key
	}
	for _, key := range []string{"a/b", "a//b", "..", ".", "../members", "a/", "/", "a%2Fb", "a b?c#d&e=f;g", "ip:2001:db8::", "é\x00\r\n", "%"} {
		if got := keyAt("/v1/keys/" + url.PathEscape(key)); got != key {
			t.Errorf("%q for %q", got, key)
		}
	}
	if got := keyAt("/v1/keys/a//b/../c"); got != "a//b/../c" {
		t.Errorf("%q", got)
	}
}

// A key that is too long stands for its hash.
func TestKeyTooLong(t *testing.T) {
	h := startNode(t).handler(Config{})
	w := call(h, "GET", "/v1/keys/"+strings.Repeat("k", 513), "")
	if w.Code != 200 || !strings.Contains(w.Body.String(), `"key":"sha256:`) {
		t.Errorf("%d %s", w.Code, w.Body)
	}
	get200(t, h, "/v1/keys/"+strings.Repeat("k", 512))
}

func TestErrors(t *testing.T) {
	h := startNode(t).handler(Config{})
	for _, test := range []struct {
		method, target string
		status         int
		want           string
	}{
		{"GET", "/v1/keys/", 400, `"field":"key"`},
		{"GET", "/v1/keys/a?ip=x", 400, `"field":"ip"`},
		{"GET", "/v1/keys/a?teir=free", 400, `"field":"teir"`},
		{"GET", "/v1/keys/a?tier=a&tier=b", 400, `"field":"tier"`},
		{"GET", "/v1/keys/a?attribute=org", 400, `write it like attribute=org=acme`},
		{"GET", "/v1/keys/a?attribute==acme", 400, `"field":"attribute"`},
		{"GET", "/v1/keys/a?attribute=org=a&attribute=org=b", 400, `is given more than once`},
		{"GET", "/v1/keys/a?tier=%zz", 400, `"field":"query"`},
		{"DELETE", "/v1/keys/a", 405, `use GET, HEAD`},
		{"POST", "/v1/members", 405, `use GET, HEAD`},
		{"GET", "/none", 404, `no such path`},
		{"POST", "/v1/ring", 405, `use GET, HEAD`},
		{"GET", "/v1/ring/7", 404, `no such path`},
		{"GET", "/v1/keys", 404, `no such path`},
		{"GET", "/debug/pprof/none", 404, `no such profile`},
		{"GET", "/debug/pprof/heap?debug=x", 400, `"field":"debug"`},
		{"GET", "/debug/pprof/profile?seconds=0", 400, `"field":"seconds"`},
		{"GET", "/debug/pprof/profile?seconds=301", 400, `must be from 1 to 300`},
	} {
		w := call(h, test.method, test.target, "")
		if w.Code != test.status || !strings.Contains(w.Body.String(), test.want) || w.Header().Get("Content-Type") != "application/problem+json" {
			t.Errorf("%s %s: %d %s", test.method, test.target, w.Code, w.Body)
		}
	}
	h = withoutNode(errors.New("secret"))
	for _, target := range []string{"/v1/keys/a", "/v1/ring"} {
		w := call(h, "GET", target, "")
		if w.Code != 500 || strings.Contains(w.Body.String(), "secret") {
			t.Errorf("%s: %d %s", target, w.Code, w.Body)
		}
	}
}

func TestProfiles(t *testing.T) {
	h := withoutNode(errJoining)
	if got := get200(t, h, "/debug/pprof/"); !strings.Contains(got, "heap?debug=1") {
		t.Error(got)
	}
	if got := get200(t, h, "/debug/pprof/goroutine?debug=1"); !strings.HasPrefix(got, "goroutine profile:") {
		t.Error(got)
	}
	if got := get200(t, h, "/debug/pprof/heap"); !bytes.HasPrefix([]byte(got), []byte{0x1f, 0x8b}) {
		t.Error("no gzip")
	}
	// A profile ends when its client disconnects. There cannot be two at once.
	soon, stop := context.WithTimeout(t.Context(), time.Millisecond)
	defer stop()
	w := httptest.NewRecorder()
	h.ServeHTTP(w, httptest.NewRequestWithContext(soon, "GET", "http://localhost/debug/pprof/profile?seconds=300", nil))
	if w.Code != 200 || !bytes.HasPrefix(w.Body.Bytes(), []byte{0x1f, 0x8b}) {
		t.Errorf("%d", w.Code)
	}
	if err := pprof.StartCPUProfile(io.Discard); err != nil {
		t.Fatal(err)
	}
	defer pprof.StopCPUProfile()
	w = call(h, "GET", "/debug/pprof/profile", "")
	if w.Code != http.StatusConflict || w.Header().Get("Content-Type") != "application/problem+json" {
		t.Errorf("%d %v", w.Code, w.Header())
	}
	// No import may have published profiles on the default mux.
	if _, pattern := http.DefaultServeMux.Handler(httptest.NewRequest("GET", "/debug/pprof/", nil)); pattern != "" {
		t.Errorf("DefaultServeMux serves %s", pattern)
	}
}
