package admin

import (
	"bytes"
	"cmp"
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

	"go.uber.org/goleak"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/base/requests"
	"github.com/ringlimit/ringlimit/internal/status"
	"github.com/ringlimit/ringlimit/limit"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

type cluster struct {
	members []Member
	ring    Ring
	at      Location
	err     error
	asked   limit.Request
	begin   func(context.Context) error
	begun   []Author // who has asked it to begin
}

func (c *cluster) Members() []Member { return c.members }

func (c *cluster) Ring() (Ring, error) { return c.ring, c.err }

func (c *cluster) Locate(_ context.Context, req limit.Request) (Location, error) {
	c.asked = req
	if err := requests.Validate(&req); err != nil {
		return Location{}, err
	}
	at := c.at
	at.Key = cmp.Or(at.Key, req.Key)
	return at, c.err
}

func (c *cluster) Begin(ctx context.Context, by Author) (Begun, error) {
	c.begun = append(c.begun, by)
	return Begun{"n1", []string{"n1", "n2"}}, c.begin(ctx)
}

func (c *cluster) LocateDescriptor(context.Context, string, string) (Location, error) {
	return c.at, c.err
}

func (c *cluster) Lookup(context.Context, limit.Request) (status.Lookup, error) {
	return status.Lookup{}, c.err
}

func (c *cluster) FindCustomer(context.Context, status.Subject, limit.Request) (status.Lookup, error) {
	return status.Lookup{}, c.err
}

func (c *cluster) ResetCustomer(context.Context, Author, status.ResetRequest) (status.ResetReport, error) {
	return status.ResetReport{}, c.err
}

func (c *cluster) AllUsage(context.Context, status.CounterFilter, func([]status.Counter, float64) error) error {
	return c.err
}

func (c *cluster) PreviousUsage(_ context.Context, filter status.CounterFilter, visit func([]status.Total, float64) error) error {
	return errors.Join(visit([]status.Total{{Rule: filter.Rule, Client: filter.Key, Account: filter.Account}}, 1), c.err)
}

func (c *cluster) Backup(context.Context, Author, io.Writer) error        { return c.err }
func (c *cluster) PartialBackup(context.Context, Author, io.Writer) error { return c.err }

func (c *cluster) Restore(context.Context, Author, io.Reader, RestoreOptions) (RestoreReport, error) {
	return RestoreReport{}, c.err
}

var metrics = http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { io.WriteString(w, "metrics") })

func newDoor(c *cluster) http.Handler {
	return New(Config{Cluster: c, Begin: c.Begin, Metrics: metrics, Rules: &store{}})
}

func get200(t *testing.T, h http.Handler, target string) string {
	t.Helper()
	w := call(h, "GET", target, "")
	if w.Code != 200 {
		t.Errorf("%s: %d %s", target, w.Code, w.Body)
	}
	return w.Body.String()
}

func TestMembers(t *testing.T) {
	c := &cluster{}
	h := newDoor(c)
	if got := get200(t, h, "/v1/members"); got != `{"members":[]}` {
		t.Error(got)
	}
	c.members = []Member{{ID: "n1", State: "serving", Addr: "10.0.0.1:7700", Peer: "10.0.0.1:7702", Gossip: "10.0.0.1:7703", Owner: true, Boot: "18a", RulesVersion: 7, RulesDigest: "9f", Version: "v2.0.0", RulesFile: "4c", Secrets: SecretIDs{"9f3a1c20"}}, {ID: "n2"}}
	const want = `{"members":[{"id":"n1","state":"serving","addr":"10.0.0.1:7700","peer":"10.0.0.1:7702","gossip":"10.0.0.1:7703","owner":true,"boot":"18a","rules_version":7,"rules_digest":"9f","version":"v2.0.0","rules_file":"4c","secrets":["9f3a1c20"]},` +
		`{"id":"n2","state":"","addr":"","peer":"","gossip":"","owner":false,"boot":"","rules_version":0,"rules_digest":"","version":"","rules_file":"","secrets":[]}]}`
	if got := get200(t, h, "/v1/members"); got != want {
		t.Errorf("%s, want %s", got, want)
	}
	if got := get200(t, h, "/metrics"); got != "metrics" {
		t.Error(got)
	}
}

func TestKey(t *testing.T) {
	rule, err := algorithm.NewRule(limit.Spec{Algorithm: limit.FixedWindow, Limit: 5, Window: time.Minute})
	if err != nil {
		t.Fatal(err)
	}
	rule.Name, rule.Tier = "global", "default"
	c := &cluster{at: Location{Partition: 7, Owner: "n2", Verdict: limit.Verdict{Allowed: true, Rule: rule.Public(), Limit: 5, Remaining: 3, Source: limit.SourceForwarded}}}
	got := get200(t, newDoor(c), "/v1/keys/cust_42?route=GET+/x&tier=free&ip=::ffff:192.0.2.1")
	const start = `{"key":"cust_42","partition":7,"owner":"n2","tier":"default","allowed":true,"limit":5,"remaining":3,"retry_after_ms":0,"reset_at":"`
	if !strings.HasPrefix(got, start) || !strings.HasSuffix(got, `","rule":"global","source":"owner"}`) {
		t.Error(got)
	}
	if a := c.asked; a.Route != "GET /x" || a.Tier != "free" || a.IP.String() != "192.0.2.1" || !a.Peek {
		t.Errorf("%+v", a)
	}
	rule.Tier = "" // like that of a client's own rule
	if got := get200(t, newDoor(c), "/v1/keys/cust_42"); !strings.HasPrefix(got, `{"key":"cust_42","partition":7,"owner":"n2","allowed":true,`) {
		t.Error(got)
	}
	c.at.Holding = &Holding{[]Holder{{"n1", 2, 30, time.Minute}, {"n3", 1, 5, 0}}}
	const holders = `"owner":"n2","holders":[{"node":"n1","holds":2,"units":30,"oldest_ms":60000},{"node":"n3","holds":1,"units":5,"oldest_ms":0}],"allowed":true,`
	if got := get200(t, newDoor(c), "/v1/keys/cust_42"); !strings.Contains(got, holders) {
		t.Error(got)
	}
	c.at = Location{Verdict: limit.Verdict{Allowed: true}}
	if got := get200(t, newDoor(c), "/v1/keys/a"); got != `{"key":"a","allowed":true}` {
		t.Error(got)
	}
	c.at.Key = "ip:192.0.2.1" // the response has the key that is counted
	if got := get200(t, newDoor(c), "/v1/keys/192.0.2.1"); got != `{"key":"ip:192.0.2.1","allowed":true}` {
		t.Error(got)
	}
}

func TestKeyWithAttributes(t *testing.T) {
	c := &cluster{}
	get200(t, newDoor(c), "/v1/keys/bob?attribute=org=acme&attribute=team%3Da%3Db%2Cc")
	if got := c.asked.Attributes; len(got) != 2 || got["org"] != "acme" || got["team"] != "a=b,c" {
		t.Errorf("attributes are %q", got)
	}
}

// Any key can be looked up, whatever characters it has.
func TestKeysOfAllKinds(t *testing.T) {
	c := &cluster{}
	h := newDoor(c)
	for _, key := range []string{"a/b", "a//b", "..", ".", "../members", "a/", "/", "a%2Fb", "a b?c#d&e=f;g", "ip:2001:db8::", "é\x00\r\n", "%"} {
		get200(t, h, "/v1/keys/"+url.PathEscape(key))
		if c.asked.Key != key {
			t.Errorf("%q for %q", c.asked.Key, key)
		}
	}
	get200(t, h, "/v1/keys/a//b/../c")
	if c.asked.Key != "a//b/../c" {
		t.Errorf("%q", c.asked.Key)
	}
}

// A key that is too long stands for its hash.
func TestKeyTooLong(t *testing.T) {
	c := &cluster{at: Location{Verdict: limit.Verdict{Allowed: true}}}
	w := call(newDoor(c), "GET", "/v1/keys/"+strings.Repeat("k", 513), "")
	if w.Code != 200 || !strings.Contains(w.Body.String(), `"key":"sha256:`) {
		t.Errorf("%d %s", w.Code, w.Body)
	}
	get200(t, newDoor(c), "/v1/keys/"+strings.Repeat("k", 512))
}

func TestErrors(t *testing.T) {
	c := &cluster{}
	h := newDoor(c)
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
		{"GET", "/", 404, `no such path`},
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
	c.err = errors.New("secret")
	for _, target := range []string{"/v1/keys/a", "/v1/ring"} {
		w := call(h, "GET", target, "")
		if w.Code != 500 || strings.Contains(w.Body.String(), "secret") {
			t.Errorf("%s: %d %s", target, w.Code, w.Body)
		}
	}
}

func TestProfiles(t *testing.T) {
	h := newDoor(&cluster{})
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
