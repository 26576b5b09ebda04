package node

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"testing"

	"github.com/ringlimit/ringlimit/front/httpfront"
	"github.com/ringlimit/ringlimit/internal/rulestore/live"
	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
	"github.com/ringlimit/ringlimit/limit"
)

// The entry of a client that is an address applies to the requests that come from it,
// by the bits that this node's keys have, whether a file or a PUT has brought it.
func TestRulesForAddressesAtTheDoor(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		cfg := newMemory().config(t, 0, parseRules(t, `
tiers:
  default: []
clients:
  "2001:db8:0:ff::1": {rules: [{name: banned, algorithm: fixed_window, limit: 0, window: 1h}]}
`))
		identity, err := httpfront.NewIdentity(httpfront.IdentityConfig{Key: []string{"ip"}, IPv6Prefix: 56})
		if err != nil {
			t.Fatal(err)
		}
		cfg.Identity = identity
		n := start(t, cfg)
		defer stop(t, n)
		if _, err := n.PutClient("192.0.2.0/24", []byte(`{"rules":[{"name":"net","algorithm":"fixed_window","limit":0,"window":"1h"}]}`), live.Precondition{}); err != nil {
			t.Fatal(err)
		}
		door := n.Middleware(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
		for from, want := range map[string]int{
			"[2001:db8::9]:1": 429, "[2001:db8:0:100::9]:1": 200, "192.0.2.77:1": 429, "[::ffff:192.0.2.77]:1": 429, "192.0.3.1:1": 200,
		} {
			w, r := httptest.NewRecorder(), httptest.NewRequest("GET", "/", nil)
			r.RemoteAddr = from
			if door.ServeHTTP(w, r); w.Code != want {
				t.Errorf("from %s: %d, want %d", from, w.Code, want)
			}
		}
	})
}

const threeAnHour = "tiers: {default: [{name: all, algorithm: fixed_window, limit: 3, window: 1h}]}"

// An address that makes up a key for each request has the budget of ten clients, and no
// answer speaks of that until it is used up.
func TestAddressIsBoundUnderAllItsNames(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		nodes := cluster(t, newMemory(), 2, parseRules(t, threeAnHour))
		defer stop(t, nodes...)
		admitted := 0
		ask := func(i int, ip string, claimed bool) limit.Verdict {
			return check(t, nodes[i%2], limit.Request{Key: fmt.Sprint("made-up-", i), IP: netip.MustParseAddr(ip), Claimed: claimed})
		}
		for i := range 50 {
			v := ask(i, "192.0.2.1", true)
			if !v.Allowed {
				if v.Rule.Name != "all-by-address" || v.Limit != 30 || left(v) != "all 3, all-by-address 0" || v.RetryAfter <= 0 {
					t.Fatalf("%d is refused by %s: %+v", i, left(v), v)
				}
				continue
			}
			admitted++
			if plain := ask(i+100, "192.0.2.1", false); v.Rule != plain.Rule || v.Limit != 3 || v.Remaining != 2 || v.Limits() != nil {
				t.Fatalf("%d is told %+v, and without a limit by address %+v", i, v, plain)
			}
		}
		if admitted != 30 {
			t.Errorf("%d of 50 admitted, want 30", admitted)
		}
		if v := ask(200, "192.0.2.2", true); !v.Allowed {
			t.Errorf("another address is refused: %+v", v)
		}
		if n := checksOf(t, nodes[0])["default/all-by-address denied owner"] + checksOf(t, nodes[0])["default/all-by-address denied forwarded"] + checksOf(t, nodes[0])["default/all-by-address denied deny_cache"]; n != 10 {
			t.Errorf("%v refusals are counted at one of two nodes, want 10", n)
		}
	})
}

// What the address is refused takes nothing from the client whose name it used, and what
// the client is refused takes nothing from the address.
func TestAddressAndClientAreChargedTogether(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		n := start(t, newMemory().config(t, 0, parseRules(t, threeAnHour)))
		defer stop(t, n)
		claimed := limit.Request{Key: "k", IP: netip.MustParseAddr("192.0.2.1"), Claimed: true}
		for i := range 40 {
			if v := check(t, n, claimed); v.Allowed != (i < 3) || v.Rule.Name != "all" || v.Limits() != nil {
				t.Fatalf("%d: %+v", i, v)
			}
		}
		for i := range 27 {
			claimed.Key = fmt.Sprint("k", i)
			if v := check(t, n, claimed); !v.Allowed {
				t.Fatalf("%s: %+v", claimed.Key, v)
			}
		}
		claimed.Key = "victim"
		if v := check(t, n, claimed); v.Allowed {
			t.Errorf("%+v", v)
		}
		if v := check(t, n, limit.Request{Key: "victim", Peek: true}); v.Remaining != 3 {
			t.Errorf("%d left to a client in whose name nothing was admitted", v.Remaining)
		}
	})
}

// What is given back to a client is given back to its address, too.
func TestAddressIsRefunded(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		n := start(t, newMemory().config(t, 0, parseRules(t, threeAnHour)))
		defer stop(t, n)
		for i := range 50 {
			req := limit.Request{Key: fmt.Sprint("k", i), IP: netip.MustParseAddr("192.0.2.1"), Claimed: true}
			v := check(t, n, req)
			if !v.Allowed {
				t.Fatalf("%d: %s", i, left(v))
			}
			if _, err := n.RefundCharged(t.Context(), req, v); err != nil {
				t.Fatal(err)
			}
		}
	})
}
