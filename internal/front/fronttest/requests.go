package fronttest

import (
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/go-json-experiment/json"

	"github.com/ringlimit/ringlimit/front"
)

func Post(h http.Handler, path, body string) *httptest.ResponseRecorder {
	r := httptest.NewRequest(http.MethodPost, path, strings.NewReader(body))
	r.Header.Set("Content-Type", "application/json")
	return Do(h, r)
}

func Do(h http.Handler, r *http.Request) *httptest.ResponseRecorder {
	w := httptest.NewRecorder()
	h.ServeHTTP(w, r)
	return w
}

// From returns a request with these headers, "Name: value".
func From(addr, method, target string, lines ...string) *http.Request {
	r := httptest.NewRequest(method, target, nil)
	r.RemoteAddr = addr
	for _, line := range lines {
		name, value, _ := strings.Cut(line, ": ")
		r.Header.Add(name, value)
	}
	return r
}

// Answer is the status and body of a response.
func Answer(w *httptest.ResponseRecorder) (int, string) {
	body, _ := io.ReadAll(w.Result().Body)
	return w.Code, string(body)
}

func WantProblem(t *testing.T, w *httptest.ResponseRecorder, status int, field, right string) {
	t.Helper()
	code, body := Answer(w)
	if code != status || w.Header().Get("Content-Type") != "application/problem+json" {
		t.Errorf("%d %s", code, w.Header().Get("Content-Type"))
	}
	var p front.Problem
	if err := json.Unmarshal([]byte(body), &p, json.RejectUnknownMembers(true)); err != nil {
		t.Fatalf("%v: %s", err, body)
	}
	if p.Status != status || p.Type == "" || p.Title == "" || p.Field != field || !strings.Contains(p.Detail, right) {
		t.Errorf("%s, want field %s and %q", body, field, right)
	}
	if len(p.Detail) > 300 {
		t.Errorf("a detail of %d bytes", len(p.Detail))
	}
}

// Nowhere is a ResponseWriter that discards everything.
type Nowhere struct{ Headers http.Header }

func (n *Nowhere) Header() http.Header { return n.Headers }

func (n *Nowhere) Write(b []byte) (int, error) { return len(b), nil }

func (n *Nowhere) WriteHeader(int) {}

func Responds(status int) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(status) })
}
