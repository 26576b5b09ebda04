package admin_test

import (
	"strings"
	"testing"

	"github.com/ringlimit/ringlimit"
)

// Nothing tells whether an idle key is a secret, so its hashed entries must apply to both kinds of request.
func TestHashedEntriesApplyWhetherOrNotTheKeyIsSecret(t *testing.T) {
	n := startHashing(t)
	for key, secret := range map[string]bool{"sk_live": true, "alice": false} {
		req := ringlimit.Request{Key: key, Secret: secret}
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
	if v := n.check(ringlimit.Request{Key: "ip:192.0.2.7"}); v.Remaining != 999 {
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
		n.check(ringlimit.Request{Key: key, Secret: secret})
		if at := n.expect(200, "GET", "/v1/keys/"+key, ""); !strings.Contains(at, `"remaining":999,`) {
			t.Errorf("%s after one check: %s", key, at)
		}
	}
}
