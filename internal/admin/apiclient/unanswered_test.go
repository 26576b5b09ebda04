package apiclient

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

func TestAnUnansweredChangeMayHaveBeenMade(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) }))
	c := New(server.URL, nil)
	expect := func(method, want string) {
		t.Helper()
		if _, err := c.Send(t.Context(), Request{Method: method, Path: "/v1/limits/pro"}); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %q", method, err, want)
		}
	}
	expect(http.MethodPut, "may still be made")
	expect(http.MethodDelete, "may still be made")
	server.Close()
	expect(http.MethodDelete, "cannot connect to")
}
