package main

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/server/servertest"
	"github.com/ringlimit/ringlimit/internal/testkit/longtest"
)

// A running node takes a new secret from its folder, and goes on with what it has when the folder is
// not in order.
func TestSecretsChange(t *testing.T) {
	longtest.Skip(t)
	t.Parallel()
	const oldSecret, newSecret = "0123456789abcdef-old", "0123456789abcdef-new"
	folder := t.TempDir()
	servertest.WriteFile(t, filepath.Join(folder, "2"), oldSecret)
	at := serveAlone(t, "RINGLIMIT_SECRET_FILE="+folder)
	members := func(want int) {
		t.Helper()
		for began := time.Now(); ; time.Sleep(50 * time.Millisecond) {
			var out, errs bytes.Buffer
			run(t.Context(), []string{"members", "--admin", at.Admin}, nil, &out, &errs)
			if got := strings.Count(out.String(), ": accepted by 1 of 1\n"); got == want {
				return
			}
			if time.Since(began) > 20*time.Second {
				t.Fatalf("%s%s; want %d secrets", &out, &errs, want)
			}
		}
	}
	members(0)
	servertest.WriteFile(t, filepath.Join(folder, "1"), newSecret)
	members(2)
	servertest.WriteFile(t, filepath.Join(folder, "1"), "short")
	time.Sleep(3 * time.Second)
	members(2)
	if err := os.Remove(filepath.Join(folder, "1")); err != nil {
		t.Fatal(err)
	}
	members(0)
}
