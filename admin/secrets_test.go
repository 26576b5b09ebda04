package admin_test

import (
	"bytes"
	"compress/gzip"
	"context"
	"io"
	"io/fs"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit"
	"github.com/ringlimit/ringlimit/admin"
	"github.com/ringlimit/ringlimit/internal/node"
	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/limit"
)

// hashingNode is a node with names: hashed that keeps its data and its log in one directory.
type hashingNode struct {
	*node.Node
	t       *testing.T
	dir     string
	handler http.Handler
}

const hashingRules = `
tiers:
  default:
    - {name: monthly, algorithm: fixed_window, limit: 100, window: month, block_for: 1m}
    - {name: search, route_pattern: "GET /search", by: [client, route], algorithm: token_bucket, limit: 50, window: 1h}
  paid: [{name: monthly, algorithm: fixed_window, limit: 1000, window: month}]
`

func startHashing(t *testing.T) *hashingNode {
	t.Helper()
	n := &hashingNode{t: t, dir: t.TempDir()}
	file, err := os.Create(filepath.Join(n.dir, "log"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { file.Close() })
	log := slog.New(slog.NewTextHandler(file, &slog.HandlerOptions{Level: slog.LevelDebug}))
	set, err := rules.Parse("rules.yaml", []byte(hashingRules))
	if err != nil {
		t.Fatal(err)
	}
	n.Node, err = node.Start(t.Context(), node.Config{
		Name: "a", Peer: "127.0.0.1:0", Gossip: "127.0.0.1:0", Rules: set, DataDir: filepath.Join(n.dir, "data"), Deadline: time.Minute,
		Names: rules.HashedNames, Secret: []byte("the secret of the cluster"), Logger: log, LogRefusals: true, LogClients: true,
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { n.Leave(context.Background()) })
	n.handler = admin.Handler((*ringlimit.Node)(n.Node.Handle()), admin.Config{Logger: log, Tokens: []admin.Token{{Secret: []byte("token"), Role: admin.RoleFull, Name: "ann"}}})
	return n
}

func (n *hashingNode) send(method, target, body string, headers ...string) *httptest.ResponseRecorder {
	r := httptest.NewRequestWithContext(n.t.Context(), method, target, strings.NewReader(body))
	r.Header.Set("Ringlimit-Token", "token")
	r.Header.Set("Content-Type", "application/json")
	for pair := range slices.Chunk(headers, 2) {
		r.Header.Set(pair[0], pair[1])
	}
	w := httptest.NewRecorder()
	n.handler.ServeHTTP(w, r)
	return w
}

func (n *hashingNode) expect(status int, method, target, body string, headers ...string) string {
	n.t.Helper()
	w := n.send(method, target, body, headers...)
	if w.Code != status {
		n.t.Fatalf("%s %s: got %d %s, want %d", method, target, w.Code, w.Body, status)
	}
	return w.Body.String()
}

func (n *hashingNode) check(req limit.Request) limit.Verdict {
	n.t.Helper()
	v, err := n.Check(n.t.Context(), req)
	if err != nil {
		n.t.Fatal(err)
	}
	return v
}

// placesWith returns the names of the files that contain the text.
func (n *hashingNode) placesWith(text string) (places []string) {
	files := os.DirFS(n.dir)
	_ = fs.WalkDir(files, ".", func(path string, _ fs.DirEntry, _ error) error { // a temporary file may be gone
		if data, _ := fs.ReadFile(files, path); bytes.Contains(data, []byte(text)) {
			places = append(places, path)
		}
		return nil
	})
	return places
}

// An action is a request to the admin API. KEY stands for an API key.
type action struct {
	request string // the method and the target
	body    string
	status  int
}

const later = `"until":"2099-01-01T00:00:00Z"`

var actionsWithAKey = []action{
	{"POST /v1/check", `{"key":"KEY","secret":true,"peek":true}`, 200},
	{"POST /v1/usage", `{"key":"KEY"}`, 200},
	{"GET /v1/keys/KEY", "", 200},
	{"POST /v1/lookup", `{"search":"KEY"}`, 200},
	{"POST /v1/lookup/reset", `{"subject":{"kind":"key","name":"KEY"},"dry_run":true}`, 200},
	{"POST /v1/lookup/reset", `{"subject":{"kind":"key","name":"KEY"}}`, 200},
	{"POST /v1/reset", `{"key":"KEY"}`, 200},
	{"POST /v1/reset", `{"key":"KEY","rule":"search","route":"GET /search"}`, 200},
	{"POST /v1/reset", `{"key":"KEY","limit":{"name":"code","algorithm":"fixed_window","limit":5,"window":"1h"}}`, 200},
	{"POST /v1/usage/all", `{"key":"KEY"}`, 400},
	{"POST /v1/usage/all?previous=true", `{"key":"KEY"}`, 200},

	{"DELETE /v1/raises/client=KEY&rule=monthly", "", 404},
	{"PUT /v1/dry-run/raises/client=KEY&rule=monthly", `{"limit":5,` + later + `}`, 200},
	{"PUT /v1/raises/client=KEY&rule=monthly", `{"limit":5,` + later + `}`, 201}, // its warning is logged
	{"PUT /v1/raises/?name=client%3DKEY%26rule%3Dmonthly", `{"limit":500,` + later + `}`, 200},
	{"GET /v1/raises/client=KEY&rule=monthly", "", 200},
	{"DELETE /v1/raises/client=KEY&rule=monthly", "", 204},
	{"PUT /v1/raises/client=KEY&rule=code", `{"limit":500,` + later + `}`, 201},

	{"POST /v1/preview/blocked", `{"action":"block","entry":"client=KEY"}`, 200},
	{"DELETE /v1/blocked/client=KEY", "", 404},
	{"PUT /v1/dry-run/blocked/client=KEY", `{}`, 200},
	{"PUT /v1/blocked/client=KEY", `{` + later + `}`, 201},
	{"PUT /v1/blocked/?name=client%3DKEY", `{"client":"KEY","reason":"scraping"}`, 200},
	{"GET /v1/blocked/client=KEY", "", 200},
	{"DELETE /v1/dry-run/blocked/client=KEY", "", 200},
	{"DELETE /v1/blocked/client=KEY", "", 204},
	{"PUT /v1/blocked/client=KEY&route=%2Flogin", `{}`, 201},
	{"PUT /v1/blocked/KEY", `{}`, 400},
	{"PUT /v1/blocked/ip=KEY", `{}`, 400},
	{"PATCH /v1/blocked", `{"add":["KEY"]}`, 400},
	{"PUT /v1/exempt/client=KEY", `{}`, 201},
	{"GET /v1/exempt/client=KEY", "", 200},
	{"DELETE /v1/exempt/client=KEY", "", 204},

	{"DELETE /v1/clients/KEY", "", 404},
	{"PATCH /v1/dry-run/clients/KEY", `{"tier":"paid"}`, 200},
	{"PATCH /v1/clients/KEY", `{"overrides":{"monthly":{"temporary":{"limit":200,` + later + `}}}}`, 200},
	{"DELETE /v1/clients/KEY", "", 204},
	{"PUT /v1/clients/KEY", `{"tier":"none"}`, 400},
	{"PUT /v1/clients/KEY", `{"tier":"paid","rules":[{"name":"own","algorithm":"fixed_window","limit":5,"window":"1h"}]}`, 201},
	{"GET /v1/clients/KEY", "", 200},
	{"POST /v1/reset", `{"key":"KEY"}`, 200},
	{"PUT /v1/client/KEY", `{}`, 404},

	{"POST /v1/dry-run/apply", fileWithAKey, 200},
	{"POST /v1/apply", fileWithAKey, 200}, // its warning is logged
	{"POST /v1/apply", `{"tiers":{},"clients":{"KEY":{"tier":"none"}}}`, 400},
	{"POST /v1/diff", fileWithAKey, 200},
	{"POST /v1/explain", `{"key":"KEY"}`, 200},
	{"POST /v1/unban", `{"entry":"client=KEY","rule_file":true,"visitor":true}`, 200},
	{"POST /v1/unban", `{"entry":"KEY"}`, 400},
}

const fileWithAKey = `{"tiers":{},"clients":{"KEY":{"rules":[{"name":"all","unlimited":true}]}},"blocked":[{"client":"KEY"}]}`

// reports take no key, and must show none.
var reports = []string{
	"GET /v1/limits", "GET /v1/blocked", "GET /v1/bans", "GET /v1/raises", "GET /v1/exempt", "GET /v1/history", "GET /v1/status", "GET /v1/top",
	"GET /v1/usage/all", "GET /v1/backup", "GET /metrics",
}

// keylessRoutes neither take the key of a client nor show one. The values in Envoy's domains are stored as they are
// written; see docs/reference/security.md.
var keylessRoutes = []string{
	"/v1/limits/{tier}", "/v1/accounts/{account}", "/v1/domains/{domain}", "/v1/descriptors", "/v1/regions", "/v1/members", "/v1/ring",
	"/v1/confirm", "/v1/begin", "/v1/session", "/", "/{file}", "/debug/pprof/", "/debug/pprof/profile", "/debug/pprof/{name}",
}

var restores = []string{"POST /v1/dry-run/restore", "POST /v1/restore"}

func TestNoAdminActionStoresAnAPIKey(t *testing.T) {
	const secret, busy, idle, public = "sk_live", "sk_live_busy", "sk_live_idle", "public_user"
	const inCode = `{"name":"code","algorithm":"fixed_window","limit":500,"window":"1h"}`
	n := startHashing(t)
	n.check(limit.Request{Key: public})
	n.expect(201, "PUT", "/v1/blocked/client="+public, `{"secret":false}`)
	for _, key := range []string{busy, idle} {
		for _, a := range actionsWithAKey {
			if key == busy {
				n.check(limit.Request{Key: busy, Secret: true, Route: "GET /search"})
				n.expect(200, "POST", "/v1/check", `{"key":"`+busy+`","secret":true,"limit":`+inCode+`}`)
			}
			method, target, _ := strings.Cut(strings.ReplaceAll(a.request, "KEY", key), " ")
			body := strings.ReplaceAll(a.body, "KEY", key)
			n.expect(401, method, target, body, "Ringlimit-Token", "wrong") // the node logs rejected changes
			n.expect(a.status, method, target, body)
			if places := n.placesWith(secret); len(places) > 0 {
				t.Fatalf("after %s %s, the key is in %q", method, target, places)
			}
		}
	}
	backup := n.expect(200, "GET", "/v1/backup", "")
	for _, request := range restores {
		n.expect(200, "POST", strings.TrimPrefix(request, "POST "), backup)
	}
	for _, request := range reports {
		shown := unzipped(n.expect(200, "GET", strings.TrimPrefix(request, "GET "), ""))
		if strings.Contains(shown, secret) {
			t.Errorf("%s shows the key: %.2000q", request, shown)
		}
	}
	if err := n.Leave(t.Context()); err != nil { // saves the counters
		t.Fatal(err)
	}
	if places := n.placesWith(secret); len(places) > 0 {
		t.Errorf("the key is in %q", places)
	}
	// The search must be able to find a key, in whatever form the node writes one.
	places := strings.Join(n.placesWith(public), " ")
	for _, want := range []string{"log", "rules", "counters", "history"} {
		if !strings.Contains(places, want) {
			t.Errorf("a readable key is only in %s, and not in the %s", places, want)
		}
	}
	if !strings.Contains(unzipped(backup), public) {
		t.Error("a readable key is not in the backup")
	}
}

// unzipped returns data as it is unless it is compressed.
func unzipped(data string) string {
	r, err := gzip.NewReader(strings.NewReader(data))
	if err != nil {
		return data
	}
	plain, _ := io.ReadAll(r)
	return string(plain)
}

// A new route may take a key, so it must be added to the test above, or be declared keyless.
func TestEveryAdminRouteIsSearchedForKeys(t *testing.T) {
	covered := slices.Concat(reports, restores)
	for _, a := range actionsWithAKey {
		covered = append(covered, a.request)
	}
	spec, err := os.ReadFile("../api/openapi.yaml")
	if err != nil {
		t.Fatal(err)
	}
	paths, _, _ := strings.Cut(string(spec), "\ncomponents:")
	methods := regexp.MustCompile(`(?m)^    (get|put|post|patch|delete):`)
	parameter := regexp.MustCompile(`{\w+}`)
	found := 0
	for _, item := range strings.Split(paths, "\n  /")[1:] {
		path, _, _ := strings.Cut("/"+item, ":")
		if !strings.Contains(item, ":7704") || slices.Contains(keylessRoutes, path) {
			continue
		}
		for _, method := range methods.FindAllStringSubmatch(item, -1) {
			found++
			route := strings.ToUpper(method[1]) + " " + path
			pattern := regexp.MustCompile("^" + parameter.ReplaceAllString(route, ".*KEY.*") + "$")
			if !slices.ContainsFunc(covered, pattern.MatchString) {
				t.Errorf("TestNoAdminActionStoresAnAPIKey does not cover %s", route)
			}
		}
	}
	if found < len(reports) {
		t.Errorf("found only %d admin routes in the OpenAPI description", found)
	}
}
