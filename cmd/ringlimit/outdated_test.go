package main

import (
	"bytes"
	"encoding/json"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// outdatedNode refuses the field readable, the parameter previous and the list of bans. It accepts any other request.
func outdatedNode(t *testing.T) string {
	node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var asked struct{ Readable *bool }
		json.NewDecoder(r.Body).Decode(&asked)
		switch {
		case asked.Readable != nil:
			http.Error(w, `{"detail":"readable: unknown field","field":"readable"}`, http.StatusBadRequest)
		case r.URL.Query().Has("previous"):
			http.Error(w, `{"detail":"previous: unknown parameter; expected one of: tier","field":"previous"}`, http.StatusBadRequest)
		case r.URL.Path == "/v1/blocked":
			http.Error(w, `{"detail":"no such path"}`, http.StatusNotFound)
		default:
			io.WriteString(w, "{}")
		}
	}))
	t.Cleanup(node.Close)
	return node.URL
}

func runAt(t *testing.T, line, address string) (code int, stderr string) {
	var written bytes.Buffer
	noEnv := func(string) (string, bool) { return "", false }
	code = run(t.Context(), append(strings.Fields(line), address), noEnv, io.Discard, &written)
	return code, written.String()
}

func TestCommandsSayToUpgradeAnOutdatedNode(t *testing.T) {
	node := outdatedNode(t)
	for _, line := range []string{
		"check a --server", "usage a --server", "reset a --server",
		"usage a --admin", "reset a --admin", "usage --all --previous --admin", "bans --admin",
	} {
		code, stderr := runAt(t, line, node)
		if code != exitError || !strings.Contains(stderr, "upgrade the nodes") {
			t.Errorf("%s: exit code %d, %s", line, code, stderr)
		}
	}
}

func TestTheCommandsOfAnUpgradeAcceptAnOutdatedNode(t *testing.T) {
	node := outdatedNode(t)
	for _, line := range []string{"members --admin", "status --admin", "rules get --admin"} {
		if code, stderr := runAt(t, line, node); code != exitOK {
			t.Errorf("%s: exit code %d, %s", line, code, stderr)
		}
	}
}

// A server of 0.9.0 checks the role before it looks for the route.
func TestANewRouteSaysToUpgradeWhateverTheRole(t *testing.T) {
	file := filepath.Join(t.TempDir(), "rules.yaml")
	if err := os.WriteFile(file, []byte("tiers: {default: []}"), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, status := range []int{http.StatusUnauthorized, http.StatusForbidden, http.StatusNotFound} {
		node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Ringlimit-Ipv6-Prefix", "64")
			http.Error(w, `{"detail":"refused"}`, status)
		}))
		for _, line := range []string{
			"rules put --all " + file, "rules put --all --dry-run " + file, "rules diff " + file,
			"rules explain --key a", "rules explain --domain edge --descriptor a=b", "unban a",
		} {
			code, stderr := runAt(t, line+" --admin", node.URL)
			if code != exitError || !strings.Contains(stderr, "upgrade the nodes") {
				t.Errorf("%s after status %d: exit code %d, %s", line, status, code, stderr)
			}
		}
		node.Close()
	}
}
