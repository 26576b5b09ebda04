package apiclient

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/ringlimit/ringlimit/internal/admin"
	"github.com/ringlimit/ringlimit/internal/status"
)

func TestAllUsageFailsUnlessTheListIsComplete(t *testing.T) {
	const counter = `{"counter":{"client":"alice"}}` + "\n"
	for body, want := range map[string]string{
		counter + `{"later":1}` + "\n" + `{"done":true}`: "<nil>",
		counter + `{"done":true,"partial":"b is down"}`:  "counters may be missing: b is down",
		counter + `{"error":"node b is silent"}`:         "the list is incomplete: node b is silent",
		counter:                                          "broke off: unexpected EOF",
		counter + `{"counter":{"cli`:                     "broke off",
		"":                                               "broke off",
	} {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, body) }))
		err := New(server.URL, nil).AllUsage(t.Context(), status.CounterFilter{}, func(*admin.UsageLine) error { return nil })
		server.Close()
		if !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%q: the error is %v, want %q", body, err, want)
		}
	}
}
