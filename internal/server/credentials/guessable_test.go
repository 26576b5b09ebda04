package credentials

import (
	"log/slog"
	"path/filepath"
	"strings"
	"testing"
)

func TestGuessableSecretsGetAWarning(t *testing.T) {
	for secret, warned := range map[string]bool{
		"$(openssl rand -hex 32)":              true,
		`"${RINGLIMIT_SECRET}"`:                true,
		"$RINGLIMIT_CLUSTER_SECRET":            true,
		"{{ .Values.secret }}":                 true,
		"/run/secrets/ringlimit":               true,
		"./secrets/ringlimit.txt":              true,
		t.TempDir():                            true,
		strings.Repeat("a", 64):                true,
		"7be41c09d5a3f8627c1e90b4a6d3f582":     false,
		"/Kq3/x9+Zr0b7Wm1Ty5uHc8dLn2eVg4s":     false,
		"correct $(horse) battery ${staple} 1": false,
	} {
		_, log := secretOf(t, secret)
		if strings.Contains(log, "easy to guess") != warned || strings.Contains(log, secret) {
			t.Errorf("%s: the log is %q", secret, log)
		}
	}
}

func TestASecretInPlaceOfAPathIsNotShown(t *testing.T) {
	for name, shown := range map[string]bool{
		strings.Repeat("7be41c09", 8):                        false,
		strings.Repeat("7be41c09", 100):                      false,
		"/Kq3/x9+Zr0b7Wm1Ty5uHc8dLn2eVg4s":                   false,
		"-----BEGIN PRIVATE KEY-----\nMIGHAg/EAMBMGByqGSM49": false,
		"secret.txt":                          true,
		"./a-missing-secret-file":             true,
		filepath.Join(t.TempDir(), "missing"): true,
	} {
		_, secretErr := OpenSecrets([]string{name}, slog.New(slog.DiscardHandler))
		_, tokenErr := ReadToken(name)
		for _, err := range []error{secretErr, tokenErr} {
			if err == nil || strings.Contains(err.Error(), name) != shown {
				t.Errorf("%q: %v", name, err)
			}
		}
	}
}
