package caddylimit

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/ringlimit/ringlimit/internal/rules"
)

func TestOversizedFilesAreRefused(t *testing.T) {
	s := newSite(t)
	file := s.write("large", "")
	remote := func(options string) string { return "ringlimit 127.0.0.1:7701 {\n" + options + "\n}" }
	for _, test := range []struct {
		setting, global, directives string
		limit                       int64
	}{
		{"rules", "ringlimit {\nrules " + file + "\n}", "ringlimit", rules.MaxSourceBytes},
		{"secret_file", s.embedded(1, "secret_file "+file), "ringlimit", 4096},
		{"admin_token_file", s.embedded(1, "admin_token_file "+file), "ringlimit", 64 << 10},
		{"token_file", "", remote("token_file " + file), 4096},
		{"tls: ca", "", remote("tls {\nca " + file + "\n}"), 1 << 20},
		{"tls: cert", "", remote("tls {\ncert " + file + "\n}"), 1 << 20},
		{"tls: key", "", remote("tls {\nkey " + file + "\n}"), 1 << 20},
	} {
		if err := os.Truncate(file, test.limit+1); err != nil {
			t.Fatal(err)
		}
		want := fmt.Sprintf("%s: %s: is larger than %d bytes", test.setting, file, test.limit)
		if err := s.load(test.global, test.directives); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%v, want %s", err, want)
		}
	}
}
