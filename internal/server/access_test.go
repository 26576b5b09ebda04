package server

import (
	"context"
	"crypto/tls"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	streams "github.com/ringlimit/ringlimit/client"
	"github.com/ringlimit/ringlimit/internal/node"
	"github.com/ringlimit/ringlimit/internal/server/servertest"
	"github.com/ringlimit/ringlimit/internal/transport/tlsfile/testca"
	"github.com/ringlimit/ringlimit/limit"
)

// up runs an instance until the test ends, and returns where it listens.
func up(t *testing.T, i *fixture) *Listeners {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	at, ended := make(chan *Listeners, 1), make(chan error, 1)
	go func() { ended <- i.run(ctx, func(_ *node.Node, l *Listeners) { at <- l }) }()
	t.Cleanup(func() {
		cancel()
		if err := <-ended; err != nil {
			t.Error(err)
		}
	})
	select {
	case l := <-at:
		return l
	case err := <-ended:
		ended <- nil
		t.Fatal(err)
		return nil
	}
}

// With certificates and tokens nobody is served without, at any port; the Go client
// sends its token.
func TestPortsRequireCredentials(t *testing.T) {
	t.Parallel()
	const gateway, reader = "0123456789abcdef-gateway", "0123456789abcdef-reader"
	ca, dir := testca.New(), t.TempDir()
	i := alone()
	s := i.settings
	s.ClientCA, s.TLSCert, s.TLSKey = ca.Files(t, dir, "node.test")
	s.TokenFile = filepath.Join(dir, "tokens")
	servertest.WriteFile(t, s.TokenFile, gateway)
	at := up(t, i)

	get := func(token string, certificates ...tls.Certificate) int {
		t.Helper()
		c := &http.Client{Transport: &http.Transport{
			TLSClientConfig: &tls.Config{RootCAs: ca.Pool(), Certificates: certificates}, DisableKeepAlives: true, ForceAttemptHTTP2: true,
		}}
		r, _ := http.NewRequest(http.MethodGet, "https://"+at.HTTP.Addr().String()+"/v1/limits", nil)
		r.Header.Set("Ringlimit-Token", token)
		resp, err := c.Do(r)
		if err != nil {
			t.Fatal(err)
		}
		defer resp.Body.Close()
		if resp.ProtoMajor != 2 {
			t.Errorf("it speaks %s", resp.Proto)
		}
		return resp.StatusCode
	}
	if a, b, c := get(""), get(gateway), get("", ca.Pair("a gateway")); a != 401 || b != 200 || c != 200 {
		t.Errorf("without a token %d, with one %d, with a certificate %d", a, b, c)
	}
	plain := &http.Client{Transport: &http.Transport{DisableKeepAlives: true}}
	if resp, err := plain.Get("http://" + at.HTTP.Addr().String() + "/livez"); err == nil {
		resp.Body.Close()
		if resp.StatusCode == 200 {
			t.Error("plain text is served")
		}
	}

	c, err := streams.New(streams.Config{Addresses: []string{at.GRPC.Addr().String()}, TLS: &tls.Config{RootCAs: ca.Pool()}, Token: gateway})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	if v, err := c.Check(t.Context(), limit.Request{Key: "k"}); err != nil || !v.Allowed {
		t.Errorf("the client: %+v, %v", v, err)
	}

	// The tokens change while the node runs.
	servertest.WriteFile(t, s.TokenFile, reader+" read")
	for began := time.Now(); get(gateway) != 401; time.Sleep(50 * time.Millisecond) {
		if time.Since(began) > 20*time.Second {
			t.Fatal("the old token is taken on")
		}
	}
	if get(reader) != 200 {
		t.Error("the new token is not taken")
	}
}

// Rules are changed by each admin token and by certificates with a listed name, and by nothing that a
// gateway has.
func TestAdminCredentials(t *testing.T) {
	t.Parallel()
	const gateway, first, second = "0123456789abcdef-gateway", "0123456789abcdef-first", "0123456789abcdef-second"
	ca, dir := testca.New(), t.TempDir()
	i := alone()
	s := i.settings
	s.ClientCA, s.TLSCert, s.TLSKey = ca.Files(t, dir, "node.test")
	s.TokenFile, s.AdminTokenFile, s.AdminNames = filepath.Join(dir, "tokens"), filepath.Join(dir, "admins"), []string{"Ops.test"}
	servertest.WriteFile(t, s.TokenFile, gateway)
	servertest.WriteFile(t, s.AdminTokenFile, first+"\n"+gateway)
	if _, err := i.build(); err == nil || !strings.Contains(err.Error(), "the same token is in") {
		t.Errorf("a token in both files: %v", err)
	}
	servertest.WriteFile(t, s.AdminTokenFile, first+"\r\n\r\n#"+gateway+"\r\n"+second)
	at := up(t, i)
	may := func(token string, certificates ...tls.Certificate) bool {
		c := &http.Client{Transport: &http.Transport{TLSClientConfig: &tls.Config{RootCAs: ca.Pool(), Certificates: certificates}, DisableKeepAlives: true}}
		r, _ := http.NewRequest(http.MethodDelete, "https://"+at.Admin.Addr().String()+"/v1/limits/none", nil)
		r.Header.Set("Authorization", "Bearer "+token)
		resp, err := c.Do(r)
		if err != nil {
			return false
		}
		defer resp.Body.Close()
		return resp.StatusCode == http.StatusNotFound
	}
	if got := []bool{may(first), may(second), may("", ca.Pair("ops.test"))}; slices.Contains(got, false) {
		t.Errorf("operators: %v", got)
	}
	if got := []bool{may(""), may(gateway), may("#" + gateway), may("", ca.Pair("gateway.test")), may("", ca.Pair("*.test")), may("", testca.New().Pair("ops.test"))}; slices.Contains(got, true) {
		t.Errorf("others: %v", got)
	}
	servertest.WriteFile(t, s.AdminTokenFile, second)
	for began := time.Now(); may(first); time.Sleep(50 * time.Millisecond) {
		if time.Since(began) > 20*time.Second {
			t.Fatal("the token that was taken away is still good")
		}
	}
}
