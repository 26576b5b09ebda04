package limiter

import (
	"bytes"
	"crypto/x509"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/ringlimit/ringlimit/internal/server/settings"
	"github.com/ringlimit/ringlimit/internal/transport/tlsfile/testca"
)

func TestEachConnectionReadsTheCredentialsAgain(t *testing.T) {
	dir := t.TempDir()
	first, second := testca.New(), testca.New()
	servers := &settings.Servers{TLS: true, TokenFile: writeFile(t, filepath.Join(dir, "token"), "the-first-token")}
	servers.CA, servers.Cert, servers.Key = first.Files(t, dir, "app")
	var logged bytes.Buffer
	credentials, err := openCredentials(servers, slog.New(slog.NewTextHandler(&logged, nil)))
	if err != nil {
		t.Fatal(err)
	}
	want := func(wantToken string, authority *testca.Authority) {
		t.Helper()
		token, cfg := credentials.current()
		expect(t, "the token", token, wantToken)
		expect(t, "the CA", cfg.RootCAs.Equal(authority.Pool()), true)
		pair, _ := cfg.GetClientCertificate(nil)
		_, err := pair.Leaf.Verify(x509.VerifyOptions{Roots: authority.Pool(), KeyUsages: []x509.ExtKeyUsage{x509.ExtKeyUsageAny}})
		expect(t, "the certificate", err, nil)
	}
	want("the-first-token", first)

	writeFile(t, servers.TokenFile, "the-second-token\nthe-first-token\n")
	want("the-second-token", first)

	writeFile(t, servers.TokenFile, "")
	second.Files(t, dir, "app")
	want("the-second-token", second)
	want("the-second-token", second)
	expect(t, logged.String(), strings.Count(logged.String(), "RINGLIMIT_SERVERS_TOKEN_FILE"), 1)

	if err := os.RemoveAll(dir); err != nil {
		t.Fatal(err)
	}
	want("the-second-token", second)
}

func TestOnlyRegularFilesAreReadAgain(t *testing.T) {
	expect(t, "a device", canBeReadAgain(os.DevNull), false)
}
