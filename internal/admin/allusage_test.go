package admin

import (
	"context"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/status"
)

// listingCluster lists one counter, and then ends with its error.
type listingCluster struct{ cluster }

func (c *listingCluster) AllUsage(_ context.Context, _ status.CounterFilter, visit func([]status.Counter, float64) error) error {
	return errors.Join(visit([]status.Counter{{Client: "alice"}}, 0.5), c.err)
}

// Other reads from this machine need no token, but the keys of all clients do.
func TestAllUsageNeedsTheToken(t *testing.T) {
	token := []byte("the admin token")
	h := New(Config{Cluster: new(listingCluster), Rules: &store{}, Metrics: metrics, Token: token})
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
	c := new(listingCluster)
	c.err = errors.New("partition 7 could not be read")
	server := httptest.NewServer(New(Config{Cluster: c, Rules: &store{}, Metrics: metrics}))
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
	c := new(listingCluster)
	c.err = &status.IncompleteError{Reason: "d and e are down"}
	w := call(New(Config{Cluster: c, Rules: &store{}, Metrics: metrics}), "GET", AllUsagePath+"?partial=true", "")
	if body := w.Body.String(); !strings.Contains(body, "alice") || !strings.HasSuffix(body, `{"done":true,"partial":"d and e are down"}`+"\n") {
		t.Errorf("status %d, body:\n%s", w.Code, body)
	}
}

func TestPreviousUsage(t *testing.T) {
	h := New(Config{Cluster: new(listingCluster), Rules: &store{}, Metrics: metrics})
	for _, c := range []struct {
		method, query, body string
		status              int
		want                string
	}{
		{"GET", "?previous=true&rule=monthly", "", 200, `{"total":{"tier":"","rule":"monthly","used":0,`},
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
