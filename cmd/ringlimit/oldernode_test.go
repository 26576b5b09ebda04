package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

// refuseLikeOlderNode responds as version 0.2.0 does to the requests that it does not know.
func refuseLikeOlderNode(w http.ResponseWriter, r *http.Request) {
	refuse := func(field, problem string) {
		http.Error(w, fmt.Sprintf(`{"detail":"%s: %s","field":%q}`, field, problem, field), http.StatusBadRequest)
	}
	query := r.URL.Query()
	switch {
	case r.URL.Path == "/v1/check":
		refuse("limit", "is not a field here; there are key, route, cost, tier, ip, attributes, secret, peek, explain")
	case len(query["attribute"]) > 1:
		refuse("attribute", "is there twice; once would be right")
	case query.Has("attribute"):
		refuse("attribute", "is not a parameter here; there are route, tier, ip")
	case query.Has("limit"):
		refuse("limit", "is not a parameter here; there are route, tier, ip")
	default:
		http.Error(w, `{"detail":"there is nothing at this path"}`, http.StatusNotFound)
	}
}

func TestCommandsAdviseUpgradingAnOlderNode(t *testing.T) {
	node := httptest.NewServer(http.HandlerFunc(refuseLikeOlderNode))
	defer node.Close()
	noEnv := func(string) (string, bool) { return "", false }
	for line, unsupported := range map[string]string{
		"reset a --server":                        "this command",
		"usage a --server":                        "this command",
		"ban a --admin":                           "this command",
		"unban a --admin":                         "this command",
		"bans --admin":                            "this command",
		"block a --admin":                         "this command",
		"unblock a --admin":                       "this command",
		"blocks --admin":                          "this command",
		"rules get --exempt client=a --admin":     "this command",
		"rules delete --blocked client=a --admin": "this command",
		"locate --domain edge --descriptor user=ann --admin": "this command",
		"locate a --attribute org=acme --admin":              "--attribute",
		"locate a --attribute a=1 --attribute b=2 --admin":   "--attribute",
		"locate a --limit {} --admin":                        "--limit",
		"check a --limit {} --server":                        "--limit",
	} {
		var stdout, stderr bytes.Buffer
		code := run(t.Context(), append(strings.Fields(line), node.URL), noEnv, &stdout, &stderr)
		got := stderr.String()
		if code != 2 || !strings.Contains(got, node.URL+" does not support "+unsupported) || !strings.HasSuffix(got, "upgrade that node\n") {
			t.Errorf("%s: exit code %d, %s", line, code, got)
		}
	}
}

func TestResetOfAnAddressAtAnOlderNode(t *testing.T) {
	node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var req resetRequest
		json.NewDecoder(r.Body).Decode(&req)
		fmt.Fprintf(w, `{"rules":[%q]}`, req.Key) // so that the output shows the keys
	}))
	defer node.Close()
	var stdout, stderr bytes.Buffer
	noEnv := func(string) (string, bool) { return "", false }
	code := run(t.Context(), []string{"reset", "192.0.2.1", "--server", node.URL}, noEnv, &stdout, &stderr)
	if code != 0 || stdout.String() != "reset 192.0.2.1, ip:192.0.2.1\n" || !strings.Contains(stderr.String(), "upgrade") {
		t.Errorf("exit code %d, %s%s", code, &stdout, &stderr)
	}
}
