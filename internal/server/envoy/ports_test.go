package envoy

import (
	"net"
	"net/http"
	"strings"
	"testing"

	"github.com/ringlimit/ringlimit/internal/server/servertest"
)

// postReset resets a descriptor, and returns the status of the response.
func postReset(t *testing.T, address, token string) int {
	t.Helper()
	body := strings.NewReader(`{"domain":"web","descriptors":["user=ann"]}`)
	r, _ := http.NewRequestWithContext(t.Context(), http.MethodPost, "http://"+address+"/v1/reset", body)
	r.Close = true
	r.Header.Set("Content-Type", "application/json")
	if token != "" {
		r.Header.Set("Ringlimit-Token", token)
	}
	resp, err := http.DefaultClient.Do(r)
	if err != nil {
		t.Fatal(err)
	}
	resp.Body.Close()
	return resp.StatusCode
}

func TestOpenPortsOfferOnlyWhatEnvoysServiceOffers(t *testing.T) {
	root := t.TempDir()
	servertest.Mount(t, root, "1")
	debug := servertest.FreeAddress(t)
	_, debugPort, _ := net.SplitHostPort(debug)
	at := replica(t, "RUNTIME_ROOT="+root, "DEBUG_PORT="+debugPort)
	servertest.ExpectCalls(t, at.HTTP, "200", "429")
	if got := postReset(t, at.HTTP, ""); got != http.StatusForbidden {
		t.Errorf("a reset on the HTTP port: status %d", got)
	}
	servertest.ExpectCalls(t, at.HTTP, "429")
	if got := postReset(t, at.Admin, ""); got != http.StatusOK {
		t.Errorf("a reset on the admin port: status %d", got)
	}
	servertest.ExpectCalls(t, at.HTTP, "200")
	servertest.AwaitPage(t, debug+"/rlconfig", "^200")
	servertest.AwaitPage(t, debug+"/metrics", "^404")
}

func TestATokenResetsOnTheHTTPPort(t *testing.T) {
	const token = "0123456789abcdef"
	root := t.TempDir()
	servertest.Mount(t, root, "1")
	servertest.WriteFile(t, root+"/tokens", token+" refund")
	at := replica(t, "RUNTIME_ROOT="+root, "RINGLIMIT_TOKEN_FILE="+root+"/tokens")
	for shown, want := range map[string]int{"": http.StatusUnauthorized, token: http.StatusOK} {
		if got := postReset(t, at.HTTP, shown); got != want {
			t.Errorf("with the token %q: status %d, want %d", shown, got, want)
		}
	}
}
