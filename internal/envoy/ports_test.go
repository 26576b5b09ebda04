package envoy

import (
	"net"
	"net/http"
	"strings"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/known/emptypb"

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

// pauseByGRPC sends a pause without a token, and returns the code of the response.
func pauseByGRPC(t *testing.T, address string) codes.Code {
	t.Helper()
	cc, err := grpc.NewClient(address, grpc.WithTransportCredentials(insecure.NewCredentials()))
	if err != nil {
		t.Fatal(err)
	}
	defer cc.Close()
	return status.Code(cc.Invoke(t.Context(), "/ringlimit.v1.Waiting/Pause", new(emptypb.Empty), new(emptypb.Empty)))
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
	for _, path := range []string{"/v1/acquire", "/v1/pause", "/v1/reserves", "/v1/settles"} {
		servertest.AwaitPage(t, at.HTTP+path, "^404")
	}
	if got := pauseByGRPC(t, at.GRPC); got != codes.Unimplemented {
		t.Errorf("a pause on the gRPC port: %v", got)
	}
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
	if got := pauseByGRPC(t, at.GRPC); got != codes.Unauthenticated {
		t.Errorf("a pause on the gRPC port: %v", got)
	}
}
