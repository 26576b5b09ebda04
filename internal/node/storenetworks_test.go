package node

import (
	"fmt"
	"net/netip"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/front/backend"
	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/rulestore/live"
	"github.com/ringlimit/ringlimit/internal/status"
	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
	"github.com/ringlimit/ringlimit/limit"
)

func TestAnAddressFindsTheNetworkThatAStoreCounts(t *testing.T) {
	t.Parallel()
	for _, names := range []rules.Names{rules.PlainNames, rules.BothNames, rules.HashedNames} {
		t.Run(names.String(), func(t *testing.T) {
			t.Parallel()
			bubble.Test(t, func(t *testing.T) {
				s := newSite(t, "secret", 2, names, "tiers: {default: []}")
				defer s.stop()
				for sent, typed := range map[string]string{
					"2001:db8:0:100::/56":   "2001:db8:0:105::7",
					"2001:db8:1:105::/64":   "2001:DB8:1:0105::7",
					"2001:db8:2:105:1::/80": "2001:db8:2:105:1::7",
					"2001:db8:3:105::7/128": "2001:db8:3:105::7",
					"2001:db8:4:105::7":     "2001:db8:4:105:0:0:0:7",
					"2001:db8:5:105::":      "2001:db8:5:105::7",
					"2001:DB8:6:0100::/57":  "2001:db8:6:105::/64",
					"3fff::/32":             "3fff:0:1::7",
				} {
					lockOut(t, s.nodes[0], sent)
					expectLockedOut(t, s.nodes[1], typed)
				}
				findCustomer(t, s.nodes[1], "2001:db8:0:205::7", status.CustomerUnknown)
			})
		})
	}
}

func TestAResetOfAnAddressReachesItsNetworkOnlyIfTheKeyIsMeantAsAnAddress(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		s := newSite(t, "secret", 2, rules.HashedNames, "tiers: {default: []}")
		defer s.stop()
		const visitor = "2001:db8:0:105::7"
		lockOut(t, s.nodes[0], "2001:db8:0:100::/56")
		for wantCleared, ip := range []netip.Addr{{}, netip.MustParseAddr(visitor)} {
			result, err := s.nodes[1].ResetWith(t.Context(), backend.ResetRequest{Client: limit.Request{Key: visitor, IP: ip}, Search: true})
			if err != nil || len(result.Cleared) != 2*wantCleared {
				t.Errorf("with the IP %v, got %+v, %v", ip, result, err)
			}
		}
	})
}

func TestALookupShowsTheBanOfAnotherAddressInAStoresNetwork(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		const network, visitor = "2001:db8:0:100::/56", "2001:db8:0:105::7"
		s := newSite(t, "secret", 1, rules.HashedNames, "tiers: {default: []}")
		defer s.stop()
		n := s.nodes[0]
		check(t, n, storeRequest("login", network))
		name, body := rules.ListEntry{IP: "2001:db8:0:1ff::1"}.Entity(rules.BlockedEntity)
		if _, err := n.PutListEntry(name, body, live.Precondition{}); err != nil {
			t.Fatal(err)
		}
		if v := check(t, n, storeRequest("login", network)); v.Reason != limit.Blocked {
			t.Errorf("the next request got %+v", v)
		}
		for _, typed := range []string{visitor, network} {
			if found := findCustomer(t, n, typed, status.CustomerDenied); len(found.Blocks) != 1 {
				t.Errorf("%s: got %+v", typed, found)
			}
		}
		result, err := n.ResetWith(t.Context(), backend.ResetRequest{Client: limit.Request{Key: "ip:" + visitor}, Search: true})
		if err != nil || !result.Blocked {
			t.Errorf("the reset gave %+v, %v", result, err)
		}
	})
}

func TestALookupShowsWholeRequestsOfAStoreThatCountsParts(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		s := newSite(t, "secret", 1, rules.HashedNames, "tiers: {default: []}")
		defer s.stop()
		n := s.nodes[0]
		req := storeCounter(1_000_000, limit.CallerLimit{
			Name: "shop-limits-2-per-60s", Label: "2 per minute", Algorithm: limit.SlidingWindowCounter, Limit: 2_999_999, Window: time.Minute,
		})
		check(t, n, req)
		for step := range 12 {
			found, err := n.FindCustomer(t.Context(), status.Subject{Name: "frank"}, limit.Request{})
			if err != nil || len(found.Limits) != 1 {
				t.Fatalf("got %+v, %v", found, err)
			}
			l := found.Limits[0]
			isAllowed := check(t, n, req).Allowed
			if l.Limit != 2 || l.Used+l.Remaining != 2 || l.Over != 0 || l.Terms != fmt.Sprint("2 per 1m, ", limit.SlidingWindowCounter) {
				t.Errorf("step %d: got %+v", step, l)
			}
			if isAllowed != (found.State == status.CustomerAllowed) || isAllowed != l.RetryAt.IsZero() {
				t.Errorf("step %d: the state is %s until %v, but allowed is %v", step, found.State, l.RetryAt, isAllowed)
			}
			time.Sleep(11 * time.Second)
		}
	})
}
