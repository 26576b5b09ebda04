package admin

import (
	"net/http"
	"net/http/httptest"
	"testing"
)

func TestOnlyLocalRefusesASidecar(t *testing.T) {
	h := onlyLocal(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	for from, status := range map[string]int{"127.0.0.1:1": 200, "[::1]:1": 200, "127.0.0.6:1": 403, "[::6]:1": 403} {
		r := httptest.NewRequest("GET", "http://localhost/v1/status", nil)
		r.RemoteAddr = from
		w := httptest.NewRecorder()
		h.ServeHTTP(w, r)
		if w.Code != status {
			t.Errorf("from %s: %d, want %d", from, w.Code, status)
		}
	}
}
