package admin_test

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"github.com/ringlimit/ringlimit"
	"github.com/ringlimit/ringlimit/admin"
	"github.com/ringlimit/ringlimit/internal/rules/schema"
	"github.com/ringlimit/ringlimit/internal/rulestore/live"
	"github.com/ringlimit/ringlimit/internal/status"
	"github.com/ringlimit/ringlimit/limit"
)

func TestHistoryNamesTheTokenOfEachChange(t *testing.T) {
	node := start()
	defer node.Leave(context.Background())
	h := admin.Handler((*ringlimit.Node)(node.Handle()), admin.Config{Tokens: []admin.Token{
		{Secret: []byte("token-of-fay"), Role: admin.RoleFull, Name: "fay"},
		{Secret: []byte("token-of-sam"), Role: admin.RoleSupport, Name: "sam"},
		{Secret: []byte("token-of-ops"), Role: admin.RoleFull, Name: "ops"},
	}})
	send := func(name, method, path, body string) string {
		t.Helper()
		r := httptest.NewRequest(method, path, strings.NewReader(body))
		r.Header.Set("Authorization", "Bearer token-of-"+name)
		r.Header.Set("Content-Type", "application/json")
		w := httptest.NewRecorder()
		h.ServeHTTP(w, r)
		if w.Code >= http.StatusBadRequest {
			t.Fatalf("%s %s: %d %s", method, path, w.Code, w.Body)
		}
		return w.Body.String()
	}
	use := func(key string) {
		t.Helper()
		if _, err := node.Check(t.Context(), limit.Request{Key: key}); err != nil {
			t.Fatal(err)
		}
	}

	send("fay", "PUT", "/v1/limits/default", `{"name":"all","algorithm":"sliding_window_log","limit":5,"window_s":3600}`)
	backup := send("ops", "GET", "/v1/backup", "")
	send("sam", "PATCH", "/v1/clients/ann", `{"overrides":{"all":{"temporary":{"limit":9,"until":"2099-01-01T00:00:00Z"}}}}`)
	send("sam", "PUT", "/v1/blocked/ip=192.0.2.1", `{}`)
	send("fay", "PATCH", "/v1/blocked", `{"add":["198.51.100.0/24"]}`)
	if _, err := node.PutEntity(schema.EntityName{Kind: schema.TierEntity, Name: "default"}, []byte(oneRule), live.Precondition{}); err != nil {
		t.Fatal(err)
	}
	send("ops", "POST", "/v1/restore", backup)
	use("ann")
	use("bob")
	use("cat")
	send("sam", "POST", "/v1/lookup/reset", `{"subject":{"kind":"key","name":"ann"},"dry_run":true}`)
	send("sam", "POST", "/v1/lookup/reset", `{"subject":{"kind":"key","name":"ann"}}`)
	send("fay", "POST", "/v1/reset", `{"key":"bob"}`)
	if _, err := node.Reset(t.Context(), limit.Request{Key: "cat"}, ""); err != nil {
		t.Fatal(err)
	}

	var cluster status.Cluster
	if err := json.Unmarshal([]byte(send("sam", "GET", "/v1/history", "")), &cluster); err != nil {
		t.Fatal(err)
	}
	var got []string
	for _, change := range slices.Concat(cluster.Resets, cluster.History) {
		name, _, _ := strings.Cut(change.By, " at ")
		got = append(got, fmt.Sprint(name, change.Subjects))
	}
	const bob, ann = "[{key ~uaokZFob2hl3TphB}]", "[{key ~zG8RQID6B-G_iDpX}]"
	want := []string{"fay" + bob, "sam" + ann, "ops[]", "[]", "fay[{address 198.51.100.0/24}]", "sam[{address 192.0.2.1}]", "sam" + ann, "fay[]"}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
