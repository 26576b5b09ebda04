package admin_test

import (
	"strings"
	"testing"

	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/limit"
)

// Nothing tells whether an idle key is a secret, so its hashed entries must apply to both kinds of request.
func TestHashedEntriesApplyWhetherOrNotTheKeyIsSecret(t *testing.T) {
	n := startHashing(t)
	for key, secret := range map[string]bool{"sk_live": true, "alice": false} {
		req := limit.Request{Key: key, Secret: secret}
		n.expect(200, "PATCH", "/v1/clients/"+key, `{"tier":"paid"}`)
		if v := n.check(req); v.Remaining != 999 {
			t.Errorf("%s in the tier paid: %d remain", key, v.Remaining)
		}
		n.expect(200, "PUT", "/v1/clients/"+key, `{"rules":[{"name":"own","algorithm":"token_bucket","limit":5,"window":"24h"}]}`)
		n.check(req)
		if v := n.check(req); v.Remaining != 3 {
			t.Errorf("%s with its own rule: %d remain", key, v.Remaining)
		}
		if all := n.expect(200, "GET", "/v1/usage/all", ""); !secret && !strings.Contains(all, `"alice"`) {
			t.Errorf("the usage of all clients lacks alice: %s", all)
		}
		n.expect(200, "POST", "/v1/reset", `{"key":"`+key+`"}`)
		if v := n.check(req); v.Remaining != 4 {
			t.Errorf("%s after a reset: %d remain", key, v.Remaining)
		}
		n.expect(201, "PUT", "/v1/blocked/client="+key, `{}`)
		if n.check(req).Allowed {
			t.Errorf("%s is allowed in spite of its ban", key)
		}
		n.expect(204, "DELETE", "/v1/blocked/client="+key, "")
		if !n.check(req).Allowed {
			t.Errorf("%s is denied after its ban", key)
		}
	}
}

// Version 0.5.0 stored readable entries. A second entry under the hash would hide them, or survive their deletion.
func TestReadableEntriesKeepTheirNames(t *testing.T) {
	n := startHashing(t)
	for _, path := range []string{"/v1/clients/alice", "/v1/blocked/client=alice", "/v1/exempt/client=alice"} {
		first, second := `{"secret":false}`, `{"reason":"changed"}`
		if strings.Contains(path, "clients") {
			first, second = `{"secret":false,"tier":"paid"}`, `{"billing_day":3}`
		}
		n.expect(201, "PUT", path, first)
		n.expect(200, "PUT", path, second)
		if all := n.expect(200, "GET", "/v1/limits", ""); !strings.Contains(all, "alice") || strings.Contains(all, "~") {
			t.Errorf("%s: the rules are %s", path, all)
		}
		n.expect(204, "DELETE", path, "")
		n.expect(404, "GET", path, "")
	}
	n.expect(201, "PUT", "/v1/clients/192.0.2.0%2F24", `{"tier":"paid"}`)
	if v := n.check(limit.Request{Key: "ip:192.0.2.7"}); v.Remaining != 999 {
		t.Errorf("an address in a network of the tier paid: %d remain", v.Remaining)
	}
}

func TestLocatingAKeyWithAHashedEntry(t *testing.T) {
	n := startHashing(t)
	for key, secret := range map[string]bool{"sk_live": true, "alice": false} {
		n.expect(201, "PUT", "/v1/clients/"+key, `{"tier":"paid"}`)
		if at := n.expect(200, "GET", "/v1/keys/"+key, ""); strings.Contains(at, key) {
			t.Errorf("%s without usage is not located by its hash: %s", key, at)
		}
		n.check(limit.Request{Key: key, Secret: secret})
		if at := n.expect(200, "GET", "/v1/keys/"+key, ""); !strings.Contains(at, `"remaining":999,`) {
			t.Errorf("%s after one check: %s", key, at)
		}
	}
}

// With two entries for one client, the file would change one of them and the admin API the other.
func TestTheRuleFileReplacesAHashedEntry(t *testing.T) {
	n := startHashing(t)
	n.expect(201, "PUT", "/v1/clients/alice", `{"overrides":{"monthly":{"limit":7}}}`)
	n.expect(201, "PUT", "/v1/clients/bob", `{"tier":"paid"}`)
	set, err := rules.Parse("rules.yaml", []byte(hashingRules+"clients: {alice: {tier: paid}}"))
	if err != nil {
		t.Fatal(err)
	}
	if _, err := n.ConfigureRules(set); err != nil {
		t.Fatal(err)
	}
	n.expectLimit("after the edit of the file", "alice", 1000)
	n.expect(200, "GET", "/v1/clients/bob", "")
	n.expect(200, "PUT", "/v1/clients/alice", `{"overrides":{"monthly":{"limit":8}}}`)
	n.expectLimit("after PUT", "alice", 8)
	n.expect(204, "DELETE", "/v1/clients/alice", "")
	n.expectLimit("after DELETE", "alice", 100)
}

func TestAChangeReachesBothEntriesOfAClient(t *testing.T) {
	n := startHashing(t)
	n.expect(201, "PUT", "/v1/clients/alice", `{"secret":false,"tier":"paid"}`)
	backup := n.expect(200, "GET", "/v1/backup", "")
	n.expect(204, "DELETE", "/v1/clients/alice", "")
	n.expect(201, "PUT", "/v1/clients/alice", `{"tier":"paid"}`)
	n.expect(200, "POST", "/v1/restore", backup)
	if all := n.expect(200, "GET", "/v1/limits", ""); !strings.Contains(all, "alice") || !strings.Contains(all, "~") {
		t.Fatalf("the restore has not left two entries: %s", all)
	}
	n.expect(200, "PUT", "/v1/dry-run/clients/alice", `{"overrides":{"monthly":{"limit":6}}}`)
	n.expectLimit("after a dry run", "alice", 1000)
	n.expect(200, "PUT", "/v1/clients/alice", `{"overrides":{"monthly":{"limit":7}}}`)
	n.expectLimit("after PUT", "alice", 7)
	n.expect(200, "PATCH", "/v1/clients/alice", `{"overrides":{"monthly":{"limit":8}}}`)
	n.expectLimit("after PATCH", "alice", 8)
	n.expect(204, "DELETE", "/v1/clients/alice", "")
	n.expectLimit("after DELETE", "alice", 100)
}

// expectLimit checks the limit of a key, both with and without Secret.
func (n *hashingNode) expectLimit(when, key string, want int64) {
	n.t.Helper()
	for _, secret := range []bool{true, false} {
		if v := n.check(limit.Request{Key: key, Secret: secret}); v.Limit != want {
			n.t.Errorf("%s, secret %t: the limit is %d, want %d", when, secret, v.Limit, want)
		}
	}
}
