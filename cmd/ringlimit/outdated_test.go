package main

import (
	"bytes"
	"encoding/json"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/ringlimit/ringlimit/limit"
)

// outdatedNode refuses long keys, as release 0.7.0 does. It passes the other requests to next.
func outdatedNode(t *testing.T, next http.HandlerFunc) string {
	node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		asked := struct{ Key string }{strings.TrimPrefix(r.URL.Path, "/v1/keys/")}
		json.NewDecoder(r.Body).Decode(&asked)
		if len(asked.Key) > limit.MaxKeyBytes {
			http.Error(w, `{"detail":"key: is 513 bytes long; at most 512 are allowed","field":"key"}`, http.StatusBadRequest)
			return
		}
		next(w, r)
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

func TestCommandsSendNothingToAnOutdatedNode(t *testing.T) {
	node := outdatedNode(t, func(_ http.ResponseWriter, r *http.Request) { t.Errorf("the node got %s %s", r.Method, r.URL) })
	for _, line := range []string{
		"check a --server", "usage a --server", "reset a --server",
		"usage a --admin", "usage --all --admin", "reset a --admin", "locate a --admin", "top --admin",
		"ban a --admin", "unban a --admin", "bans --admin", "raise a --rule r --end --admin",
		"rules history --admin", "rules delete free --admin",
	} {
		code, stderr := runAt(t, line, node)
		if code != exitError || !strings.Contains(stderr, node+" runs a release before 0.8.0; upgrade the nodes") {
			t.Errorf("%s: exit code %d, %s", line, code, stderr)
		}
	}
}

func TestTheCommandsOfAnUpgradeAcceptAnOutdatedNode(t *testing.T) {
	node := outdatedNode(t, func(w http.ResponseWriter, _ *http.Request) { io.WriteString(w, "{}") })
	for _, line := range []string{"members --admin", "status --admin", "rules get --admin"} {
		if code, stderr := runAt(t, line, node); code != exitOK {
			t.Errorf("%s: exit code %d, %s", line, code, stderr)
		}
	}
}
