package httpapi

import (
	"context"
	"net/http"
	"strings"
	"testing"

	"github.com/ringlimit/ringlimit/internal/front/fronttest"
	"github.com/ringlimit/ringlimit/internal/front/gate"
	"github.com/ringlimit/ringlimit/limit"
)

// forwarding is a Checker for which node 4000000000 owns the key "far".
type forwarding struct{ *fronttest.Counters }

func (f forwarding) Check(ctx context.Context, req limit.Request) (limit.Verdict, error) {
	v, err := f.Counters.Check(ctx, req)
	if req.Key == "far" {
		v.Owner = 4_000_000_000
	}
	return v, err
}

func TestNodeNumbers(t *testing.T) {
	c := fronttest.Limited(t, 100)
	cfg := config(c)
	cfg.Checker = fronttest.Node(forwarding{c})
	cfg.Number = 7
	h := New(cfg)
	for _, test := range []struct{ path, body, want string }{
		{"/v1/check", `{"key":"near"}`, `"source":"owner"}`},
		{"/v1/check", `{"key":"far"}`, `"source":"owner","owner":4000000000}`},
		{"/v1/check", `{"key":"far","response":true}`, `"owner":4000000000,"per_address":[],"response":{`},
		{"/v1/checks", `{"checks":[]}`, `{"verdicts":[],"node":7}`},
		{"/v1/checks", `{"checks":[{"key":"near"}]}`, `"source":"owner"}],"node":7}`},
		{"/v1/checks", `{"checks":[{"key":"far"}]}`, `"owner":4000000000}],"node":7}`},
	} {
		if _, body := fronttest.Answer(fronttest.Post(h, test.path, test.body)); !strings.Contains(body, test.want) {
			t.Errorf("%s %s: got %s, want it to contain %s", test.path, test.body, body, test.want)
		}
	}
}

func TestEndUsersDoNotSeeTheOwner(t *testing.T) {
	c := fronttest.Limited(t, 100)
	cfg := config(c)
	cfg.Checker = fronttest.Node(forwarding{c})
	cfg.Identity = identity(t, gate.IdentityConfig{Key: []string{"header:X-API-Key"}})
	w := fronttest.Do(New(cfg), fronttest.From("127.0.0.1:1", http.MethodGet, "/v1/authorize", "X-API-Key: far"))
	if keys := c.Keys(); len(keys) != 1 || keys[0] != "far" {
		t.Fatalf("the checked keys are %q", keys)
	}
	var response strings.Builder
	if err := w.Result().Write(&response); err != nil {
		t.Fatal(err)
	}
	if strings.Contains(response.String(), "4000000000") {
		t.Errorf("the response names the owner:\n%s", &response)
	}
}
