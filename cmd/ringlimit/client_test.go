package main

import (
	"os"
	"path/filepath"
	"testing"
)

func TestTokenOfTheEnvironmentGoesToTheOwnNodeOnly(t *testing.T) {
	const token = "0123456789abcdef"
	file := filepath.Join(t.TempDir(), "token")
	if err := os.WriteFile(file, []byte(token), 0o600); err != nil {
		t.Fatal(err)
	}
	for address, want := range map[string]string{defaultAdmin: token, "other.example:7704": ""} {
		flags := adminFlags{address: address, env: func(string) (string, bool) { return file, true }}
		if c, err := flags.client(); err != nil || c.token != want {
			t.Errorf("%s: %+v, %v", address, c, err)
		}
	}
}
