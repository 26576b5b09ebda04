package admin

import (
	"net/http"
	"net/http/httptest"
	"testing"
)

func TestASidecarIsNotALocalCaller(t *testing.T) {
	for _, test := range []struct {
		from, token string
		cfg         Config
		status      int
	}{
		{"127.0.0.1:1", "", Config{}, http.StatusOK},
		{"127.0.0.6:1", "", Config{}, http.StatusForbidden},
		{"[::ffff:127.0.0.6]:1", "", Config{}, http.StatusForbidden},
		{"[::6]:1", "", Config{}, http.StatusForbidden},
		{"127.0.0.6:1", "", Config{Token: []byte(token)}, http.StatusForbidden},
		{"127.0.0.6:1", token, Config{Token: []byte(token)}, http.StatusOK},
	} {
		r := httptest.NewRequest("GET", "http://localhost:7704/v1/members", nil)
		r.RemoteAddr = test.from
		if test.token != "" {
			r.Header.Set("Authorization", "Bearer "+test.token)
		}
		w := httptest.NewRecorder()
		startNode(t).handler(test.cfg).ServeHTTP(w, r)
		if w.Code != test.status {
			t.Errorf("from %s with token %q: %d %s", test.from, test.token, w.Code, w.Body)
		}
	}
}
