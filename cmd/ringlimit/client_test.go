package main

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/spf13/pflag"

	"github.com/ringlimit/ringlimit/internal/server/servertest"
	"github.com/ringlimit/ringlimit/internal/transport/tlsfile/testca"
)

func TestTokenOfTheEnvironmentGoesToTheOwnNodeOnly(t *testing.T) {
	const token = "0123456789abcdef"
	file := filepath.Join(t.TempDir(), "token")
	if err := os.WriteFile(file, []byte(token), 0o600); err != nil {
		t.Fatal(err)
	}
	for address, want := range map[string]string{defaultAdmin: token, "http://127.0.0.1:7704": token, "https://127.0.0.1:7704": token, "other.example:7704": ""} {
		flags := adminFlags{address: address, env: func(string) (string, bool) { return file, true }}
		if c, err := flags.client(); err != nil || c.Token != want {
			t.Errorf("%s: %+v, %v", address, c, err)
		}
	}
}

func TestTLSFlagsApplyToTheDefaultAddresses(t *testing.T) {
	ca, _, _ := testca.New().Files(t, t.TempDir(), "node.test")
	var server serverFlags
	var admin adminFlags
	server.bind(pflag.NewFlagSet("server", pflag.ContinueOnError))
	admin.bind(pflag.NewFlagSet("admin", pflag.ContinueOnError), func(string) (string, bool) { return "", false })
	server.tls.ca = ca
	admin.tls.ca = ca
	if c, err := server.client(); err != nil || c.Base != "https://127.0.0.1:7700" {
		t.Errorf("--server: %+v, %v", c, err)
	}
	if c, err := admin.client(); err != nil || c.Base != "https://127.0.0.1:7704" {
		t.Errorf("--admin: %+v, %v", c, err)
	}
}

func TestMistakesWithTLSAreExplained(t *testing.T) {
	ca, cert, key := testca.New().Files(t, t.TempDir(), "node.test")
	otherCA, _, _ := testca.New().Files(t, t.TempDir(), "node.test")
	secured := serveAlone(t, "RINGLIMIT_TLS_CERT="+cert, "RINGLIMIT_TLS_KEY="+key)
	plain := serveAlone(t)
	for _, test := range []struct {
		args []string
		want string
	}{
		{[]string{"status", "--admin", secured.Admin}, "uses TLS; pass its CA with --ca"},
		{[]string{"check", "k", "--server", secured.HTTP}, "uses TLS; pass its CA with --ca"},
		{[]string{"ready", "--server", secured.HTTP}, "uses TLS; pass its CA with --ca"},
		{[]string{"usage", "--all", "--admin", secured.Admin, "--ca", otherCA}, "pass the CA of the node's certificate"},
		{[]string{"backup", filepath.Join(t.TempDir(), "backup"), "--admin", plain.Admin, "--ca", ca}, "does not use TLS"},
	} {
		var out bytes.Buffer
		code := run(t.Context(), test.args, nil, &out, &out)
		if code != exitError || !strings.Contains(out.String(), test.want) {
			t.Errorf("%v: got %d and %q, want an error with %q", test.args, code, &out, test.want)
		}
	}
}

// The commands reach a node that requires TLS, and a token or a certificate.
func TestCommandsSendTheirCredentials(t *testing.T) {
	dir := t.TempDir()
	ca, cert, key := testca.New().Files(t, dir, "node.test")
	tokens := filepath.Join(dir, "tokens")
	servertest.WriteFile(t, tokens, "0123456789abcdef-gateway")
	at := serveAlone(t, "RINGLIMIT_CLIENT_CA="+ca, "RINGLIMIT_TLS_CERT="+cert, "RINGLIMIT_TLS_KEY="+key, "RINGLIMIT_TOKEN_FILE="+tokens)
	for what, args := range map[string][]string{
		"with a token":       {"check", "k", "--server", at.HTTP, "--ca", ca, "--token-file", tokens},
		"with a certificate": {"check", "k", "--server", at.HTTP, "--ca", ca, "--cert", cert, "--key-file", key},
		"of the operator":    {"members", "--admin", at.Admin, "--ca", ca},
	} {
		var out, errs bytes.Buffer
		if code := run(t.Context(), args, nil, &out, &errs); code != 0 {
			t.Errorf("%s: %d %s%s", what, code, &out, &errs)
		}
	}
}
