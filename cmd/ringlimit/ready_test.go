package main

import (
	"bytes"
	"errors"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/ringlimit/ringlimit/internal/front/httpapi"
)

func TestReadyJudgesOneNode(t *testing.T) {
	fails := func(reason string) func() error {
		return func() error { return errors.New(reason) }
	}
	works := func() error { return nil }
	for _, test := range []struct {
		node http.Handler
		code int
		want string
	}{
		{httpapi.New(httpapi.Config{}), exitOK, "ready\n"},
		{httpapi.New(httpapi.Config{Joined: works, Serving: fails("n2 and n3 are silent")}), exitOK, "ready\n"},
		{httpapi.New(httpapi.Config{Joined: fails("waiting for n2")}), exitNo, "not ready: waiting for n2\n"},
		{httpapi.New(httpapi.Config{Ready: fails("leaving")}), exitNo, "not ready: leaving\n"},
		{http.NotFoundHandler(), exitError, "is it a ringlimit node?\n"},
	} {
		server := httptest.NewServer(test.node)
		var out bytes.Buffer
		code := run(t.Context(), []string{"ready", "--server", server.URL}, nil, &out, &out)
		server.Close()
		if code != test.code || !strings.HasSuffix(out.String(), test.want) {
			t.Errorf("got %d and %q, want %d and %q", code, &out, test.code, test.want)
		}
	}
}
