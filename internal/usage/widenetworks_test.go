package usage_test

import (
	"net/netip"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/status"
	"github.com/ringlimit/ringlimit/limit"
)

const wideVisitor = "2001:db8:0:1ff::8"

// fromFirstSubnet returns the request of middleware for the visitor's /56, or for the first /64 in it.
func fromFirstSubnet(network string, l *limit.CallerLimit) limit.Request {
	return limit.Request{Key: "ip:2001:db8:0:100::", IP: netip.MustParseAddr("2001:db8:0:100::"), Client: network, Limit: l}
}

func TestAVisitorIsFoundUnderTheNetworkThatMiddlewareCounts(t *testing.T) {
	once := func(name string) *limit.CallerLimit {
		return &limit.CallerLimit{Name: name, Algorithm: limit.FixedWindow, Limit: 1, Window: time.Hour}
	}
	const network = "2001:db8:0:100::/56"
	for name, c := range map[string]struct{ client, neighbor limit.Request }{
		"a rule":          {fromFirstSubnet(network, nil), fromFirstSubnet("", once("narrow"))},
		"a limit in code": {fromFirstSubnet(network, once("wide")), fromFirstSubnet("", nil)},
		"both in code":    {fromFirstSubnet(network, once("wide")), fromFirstSubnet("", once("narrow"))},
		"a network as the key": {
			limit.Request{Key: network, IP: netip.MustParseAddr("2001:db8:0:105::"), Claimed: true, Limit: once("wide")},
			fromFirstSubnet("", nil),
		},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t, rules.PlainNames, oneRequest)
			w.check(c.neighbor)
			if found := w.searchFor(wideVisitor); found.Known {
				t.Errorf("the lookup has found the neighbor: %+v", found)
			}
			w.check(c.client)
			found := w.searchFor(wideVisitor)
			if found.State != status.CustomerDenied {
				t.Errorf("the lookup is %+v", found)
			}
			w.reset(status.ResetRequest{Subject: found.Subject})
			if !w.check(c.client).Allowed || w.check(c.neighbor).Allowed {
				t.Errorf("the reset of %v missed", found.Subject)
			}

			w.configure(oneRequest + "\nblocked: [{ip: '" + wideVisitor + "'}]")
			if w.check(c.client).Reason != limit.Blocked || w.check(c.neighbor).Reason == limit.Blocked {
				t.Error("the ban missed")
			}
			if found = w.searchFor("2001:db8:0:105::7"); found.BanEntry != "ip="+wideVisitor {
				t.Errorf("another address of the visitor has the ban %q", found.BanEntry)
			}
		})
	}
}
