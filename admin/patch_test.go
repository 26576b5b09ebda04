package admin_test

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit"
	"github.com/ringlimit/ringlimit/admin"
	adminapi "github.com/ringlimit/ringlimit/internal/admin"
	"github.com/ringlimit/ringlimit/internal/node"
	internal "github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/rules"
)

// startCluster starts nodes that hash secret keys, and returns their admin handlers once all know each other.
func startCluster(t *testing.T, size int, set *rules.Set) (handlers []http.Handler) {
	t.Helper()
	var join []string
	for i := range size {
		node, err := node.Start(t.Context(), node.Config{
			Name: fmt.Sprint("n", i), Peer: "127.0.0.1:0", Gossip: "127.0.0.1:0", Join: join, Rules: internal.Unwrap(set),
			Names: internal.HashedNames, Secret: []byte("the secret of the test cluster"),
		})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = node.Leave(context.Background()) })
		join = append(join, node.GossipAddr())
		handlers = append(handlers, admin.Handler((*ringlimit.Node)(node.Handle()), admin.Config{}))
	}
	for _, h := range handlers {
		for strings.Count(send(h, "GET", "/v1/members", "").Body.String(), `"serving"`) < size {
			<-time.After(10 * time.Millisecond)
		}
	}
	return handlers
}

func send(h http.Handler, method, path, body string) *httptest.ResponseRecorder {
	r := httptest.NewRequest(method, "http://localhost"+path, strings.NewReader(body))
	r.RemoteAddr = "127.0.0.1:1"
	r.Header.Set("Content-Type", "application/json")
	w := httptest.NewRecorder()
	h.ServeHTTP(w, r)
	return w
}

func patch(t *testing.T, h http.Handler, path, body string) (outcome adminapi.Outcome) {
	t.Helper()
	w := send(h, "PATCH", path, body)
	if err := json.Unmarshal(w.Body.Bytes(), &outcome); err != nil || w.Code != http.StatusOK {
		t.Errorf("PATCH %s %s: %d %s", path, body, w.Code, w.Body)
	}
	return outcome
}

func TestConcurrentPatchesOnDifferentNodesAllSurvive(t *testing.T) {
	set := rules.MustNew(rules.Tier("default", rules.PerHour("r0", 1), rules.PerHour("r1", 1), rules.PerHour("r2", 1)))
	handlers := startCluster(t, 3, set)
	for round := 100; round < 110; round++ {
		var patches sync.WaitGroup
		for i, h := range handlers {
			patches.Go(func() { patch(t, h, "/v1/clients/a", fmt.Sprintf(`{"overrides":{"r%d":{"limit":%d}}}`, i, round)) })
		}
		patches.Wait()
		for _, h := range handlers {
			entry := send(h, "GET", "/v1/clients/a", "").Body.String()
			if strings.Count(entry, fmt.Sprint(round)) != len(handlers) {
				t.Fatalf("after round %d, the entry is %s", round, entry)
			}
		}
	}
}

func TestPatchesOfSecretKeys(t *testing.T) {
	set := rules.MustNew(rules.Tier("default", rules.PerHour("r", 1)), rules.Tier("pro", rules.PerHour("r", 2)))
	h := startCluster(t, 1, set)[0]
	const raise = `{"overrides":{"r":{"limit":9,"until":"2099-01-01"}}}`

	hashed := patch(t, h, "/v1/clients/sk_1", `{"tier":"pro","secret":true}`).Entity
	if got := patch(t, h, "/v1/clients/sk_1", raise); got.Entity != hashed || strings.Contains(fmt.Sprint(got), "sk_1") {
		t.Errorf("the entry of %s became %+v", hashed, got)
	}
	patch(t, h, "/v1/clients/sk_1", `{"tier":null,"overrides":null}`)

	// A new entry under the hash would take the tier away from a key that is listed in plain text.
	patch(t, h, "/v1/clients/sk_1", `{"tier":"pro","secret":false}`)
	got := patch(t, h, "/v1/clients/"+strings.TrimPrefix(hashed, "client/"), raise)
	if got.Entity != "client/sk_1" || got.Created {
		t.Errorf("a patch for the hash gives %+v", got)
	}
}
