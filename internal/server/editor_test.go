package server

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/ringlimit/ringlimit/internal/node"
)

// FuzzPutLimits checks that a body is either refused and changes nothing, or is in force as the
// response says, and gives the same when it is put again. An ETag means that the stored text is
// the one that was sent.
func FuzzPutLimits(f *testing.F) {
	for _, seed := range []string{
		`{"rules":[]}`, `{"rules":[{"name":"a","algorithm":"token_bucket","limit":1,"window":"1s"}]}`,
		`{"route_pattern":"GET /","algorithm":"fixed_window","limit":5,"window_s":60}`, `{"tier":"t","rules":[]}`,
		`{"rules":[{"name":"a","unlimited":true}]}`, `{"rules":[],"rules":[]}`, `{"rules":[]}{}`, `[]`, `null`, ``, `{"rules":[{"limit":1e9}]}`, "\xff",
	} {
		f.Add([]byte(seed), false)
		f.Add([]byte(seed), true)
	}
	api := live(f, alone()).adminHandler()
	f.Fuzz(func(t *testing.T, body []byte, client bool) {
		path := "/v1/limits/t"
		if client {
			path = "/v1/clients/c%2F1"
		}
		before := ask127(api, "GET", path, nil)
		put := ask127(api, "PUT", path, body)
		after := ask127(api, "GET", path, nil)
		switch put.Code {
		case 200, 201:
			if after.Body.String() != put.Body.String() || after.Header().Get("ETag") != put.Header().Get("Ringlimit-ETag") || (put.Code == 201) != (before.Code == 404) {
				t.Errorf("PUT %q: %d %s, GET %s", body, put.Code, put.Body, after.Body)
			}
			if tag := put.Header().Get("ETag"); (tag != "") != (after.Body.String() == string(body)) {
				t.Errorf("PUT %q: ETag %q, GET %s", body, tag, after.Body)
			}
			if again := ask127(api, "PUT", path, put.Body.Bytes()); again.Header().Get("ETag") == "" || again.Code != 200 || again.Body.String() != put.Body.String() {
				t.Errorf("%s again: %d %s", put.Body, again.Code, again.Body)
			}
		case 400, 413:
			if after.Body.String() != before.Body.String() || put.Header().Get("Content-Type") != "application/problem+json" {
				t.Errorf("PUT %q: %d %s; GET %s, then %s", body, put.Code, put.Body, before.Body, after.Body)
			}
		default:
			t.Errorf("PUT %q: %d %s", body, put.Code, put.Body)
		}
	})
}

// live starts a server whose node runs until the test ends.
func live(t testing.TB, i *fixture) *Server {
	t.Helper()
	ctx, cancel := context.WithCancel(context.Background())
	r, err := i.start()
	if err != nil {
		t.Fatal(err)
	}
	up, ended := make(chan struct{}), make(chan error, 1)
	i.up = func(*node.Node, *Listeners) { close(up) }
	go func() { ended <- r.serve(ctx) }()
	<-up
	t.Cleanup(func() { cancel(); <-ended })
	return r
}

func ask127(h http.Handler, method, path string, body []byte) *httptest.ResponseRecorder {
	r := httptest.NewRequest(method, "http://127.0.0.1"+path, strings.NewReader(string(body)))
	r.Header.Set("Content-Type", "application/json")
	w := httptest.NewRecorder()
	h.ServeHTTP(w, r)
	return w
}

// oneLimit returns the body of a tier with a single rule that has this limit.
func oneLimit(n int) string {
	return fmt.Sprintf(`{"rules":[{"name":"all","algorithm":"fixed_window","limit":%d,"window":"60s"}]}`, n)
}

// Over the admin port itself: an old tag gives 412, an invalid rule 400 with field and reason,
// and the rules do not change.
func TestOldTagsAndBadRulesAreRefused(t *testing.T) {
	r := live(t, alone())
	call := func(method, body, ifMatch string) (int, string, string) {
		return askAdmin(t, r, method, "/v1/limits/free", body, func(req *http.Request) {
			if ifMatch != "" {
				req.Header.Set("If-Match", ifMatch)
			}
		})
	}
	status, _, old := call("PUT", oneLimit(1), "")
	if status != 201 || old == "" {
		t.Fatalf("%d, tag %q", status, old)
	}
	status, _, tag := call("PUT", oneLimit(2), old)
	if status != 200 || tag == old {
		t.Fatalf("%d, tag %q after %q", status, tag, old)
	}
	for _, method := range []string{"PUT", "DELETE"} {
		for _, wrong := range []string{old, "W/" + tag, `"1-alone"`} {
			if status, body, _ := call(method, oneLimit(3), wrong); status != 412 || !strings.Contains(body, "the precondition failed") {
				t.Errorf("%s with If-Match %s: %d %s", method, wrong, status, body)
			}
		}
	}
	for field, bad := range map[string]string{
		"rules[0].limit":     oneLimit(-1),
		"rules[0].algorithm": `{"rules":[{"name":"all","algorithm":"magic","limit":1,"window":"60s"}]}`,
		"limt":               `{"name":"all","algorithm":"fixed_window","limit":1,"limt":1,"window":"60s"}`,
	} {
		status, body, _ := call("PUT", bad, tag)
		if status != 400 || !strings.Contains(body, `"field":"`+field+`"`) || !strings.Contains(body, `"detail":"`+field+`: `) {
			t.Errorf("PUT %s: %d %s", bad, status, body)
		}
	}
	if status, body, now := call("GET", "", ""); status != 200 || !strings.Contains(body, `"limit":2,`) || now != tag {
		t.Errorf("in force: %d %s %s, want tag %s", status, body, now, tag)
	}
	if status, _, _ := call("PUT", oneLimit(3), `"x,y", `+tag); status != 200 {
		t.Errorf("with the right tag: %d", status)
	}
}

// DNS rebinding: a page whose name resolves to the admin port cannot read anything, but a
// scraper that uses the address can.
func TestTheAdminPortAnswersToNoOtherName(t *testing.T) {
	r := live(t, alone())
	_, port, _ := net.SplitHostPort(r.listeners.Admin.Addr().String())
	for host, want := range map[string]int{"": 200, "localhost:" + port: 200, "evil.example:" + port: 403} {
		for _, path := range []string{"/metrics", "/v1/limits", "/v1/members", "/debug/pprof/goroutine?debug=2"} {
			if status, body, _ := askAdmin(t, r, "GET", path, "", func(req *http.Request) { req.Host = host }); status != want {
				t.Errorf("%s by %q: %d %s", path, host, status, body)
			}
		}
	}
}

// askAdmin sends a request to the admin port of a node.
func askAdmin(t *testing.T, r *Server, method, path, body string, change func(*http.Request)) (status int, answer, tag string) {
	t.Helper()
	req, err := http.NewRequest(method, "http://"+r.listeners.Admin.Addr().String()+path, strings.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	req.Close = true
	req.Header.Set("Content-Type", "application/json")
	change(req)
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	all, err := io.ReadAll(resp.Body)
	if err != nil {
		t.Fatal(err)
	}
	return resp.StatusCode, string(all), cmp.Or(resp.Header.Get("Ringlimit-ETag"), resp.Header.Get("ETag"))
}
