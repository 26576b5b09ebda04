package admin

import (
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/node"
	"github.com/ringlimit/ringlimit/internal/status"
	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
	"github.com/ringlimit/ringlimit/limit"
)

// listing lists one counter, and then ends with err.
func listing(allowsPartial bool, err error) handler {
	return func(w http.ResponseWriter, r *http.Request) error {
		stream := &usageStream{ctx: r.Context(), response: w, allowsPartial: allowsPartial}
		return stream.end(errors.Join(stream.sendCounters([]status.Counter{{Client: "alice"}}, 0.5), err))
	}
}

func (n *testNode) check(t *testing.T, req limit.Request) {
	t.Helper()
	if _, err := n.Check(t.Context(), req); err != nil {
		t.Fatal(err)
	}
}

// Other reads from this machine need no token, but the keys of all clients do.
func TestAllUsageNeedsTheToken(t *testing.T) {
	token := []byte("the admin token")
	n := startNode(t)
	n.check(t, limit.Request{Key: "alice"})
	h := n.handler(Config{Token: token})
	session := newSession(token, time.Now().Add(time.Hour).Unix())
	for shown, want := range map[string]int{"": 401, "wrong": 401, session: 401, string(token): 200} {
		r, w := httptest.NewRequest("GET", "http://localhost"+AllUsagePath, nil), httptest.NewRecorder()
		if shown != "" {
			r.Header.Set("Authorization", "Bearer "+shown)
		}
		h.ServeHTTP(w, r)
		if w.Code != want || strings.Contains(w.Body.String(), "alice") != (want == 200) {
			t.Errorf("with %q: %d %s", shown, w.Code, w.Body)
		}
	}
}

func TestAllUsageBreaksTheResponseAfterAnError(t *testing.T) {
	server := httptest.NewServer(listing(false, errors.New("partition 7 could not be read")))
	defer server.Close()
	resp, err := server.Client().Get(server.URL + AllUsagePath)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	if resp.StatusCode != http.StatusOK || err == nil || !strings.HasSuffix(string(body), `{"error":"partition 7 could not be read"}`+"\n") {
		t.Errorf("status %d, error %v, body:\n%s", resp.StatusCode, err, body)
	}
}

func TestPartialUsageEndsWithItsReason(t *testing.T) {
	filter, err := readCounterFilter(&url.URL{RawQuery: "partial=true"})
	if err != nil {
		t.Fatal(err)
	}
	w := call(listing(filter.Partial, &status.IncompleteError{Reason: "d and e are down"}), "GET", AllUsagePath, "")
	if body := w.Body.String(); !strings.Contains(body, "alice") || !strings.HasSuffix(body, `{"done":true,"partial":"d and e are down"}`+"\n") {
		t.Errorf("status %d, body:\n%s", w.Code, body)
	}
}

func TestPreviousUsage(t *testing.T) { bubble.Test(t, testPreviousUsage) }

func testPreviousUsage(t *testing.T) {
	time.Sleep(24*time.Hour - time.Second) // virtual time begins at midnight
	n := startWith(t, `tiers: {default: [{name: daily, by: [client, account], algorithm: fixed_window, limit: 5, window: day}]}`, node.Config{})
	n.check(t, limit.Request{Key: "bob", Attributes: map[string]string{"account": "acme"}})
	time.Sleep(time.Minute)
	h := n.handler(Config{})
	for _, c := range []struct {
		method, query, body string
		status              int
		want                string
	}{
		{"GET", "?previous=true&rule=daily", "", 200, `{"total":{"tier":"default","rule":"daily",`},
		{"POST", "?previous=true", `{"key":"bob","account":"acme"}`, 200, `"client":"bob","account":"acme"`},
		{"POST", "?previous=true", `{"key":""}`, 400, "neither a key nor an account"},
		{"POST", "?previous=true", `{"client":"bob"}`, 400, "body"},
		{"POST", "", `{"key":"bob"}`, 400, "must be true"},
		{"GET", "?previous=true&above=0.5", "", 400, "cannot be combined"},
		{"GET", "?previous=month", "", 400, "true or false"},
		{"PUT", "?previous=true", `{}`, 405, "POST"},
	} {
		w := call(h, c.method, AllUsagePath+c.query, c.body, "Content-Type: application/json")
		if w.Code != c.status || !strings.Contains(w.Body.String(), c.want) {
			t.Errorf("%+v: %d %s", c, w.Code, w.Body)
		}
	}
}
