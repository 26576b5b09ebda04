package node

import (
	"context"
	"net/netip"
	"strings"
	"testing"

	"github.com/ringlimit/ringlimit/internal/transport/ownaddress"
)

// twoNetworks is a machine that reaches 10.0.0.0/24 from 10.0.0.5, and everything else from 192.168.0.5.
func twoNetworks() ownaddress.Machine {
	private, other := netip.MustParseAddr("10.0.0.5"), netip.MustParseAddr("192.168.0.5")
	return ownaddress.Machine{Addresses: []netip.Addr{other, private}, Source: func(to netip.Addr) netip.Addr {
		if netip.PrefixFrom(private, 24).Contains(to) {
			return private
		}
		return other
	}}
}

func lookupPeers(_ context.Context, host string) ([]string, error) {
	return map[string][]string{"peers": {"10.0.0.6"}, "localhost": {"127.0.0.1"}}[host], nil
}

func TestAddressesComeFromTheRouteToThePeers(t *testing.T) {
	type addresses struct{ peer, gossip, advertise, http string }
	onLoopback := addresses{peer: "127.0.0.1:7702", gossip: "127.0.0.1:7703"}
	derived := addresses{peer: "10.0.0.5:7702", gossip: "10.0.0.5:7703"}
	for _, test := range []struct {
		name, join  string
		noSecret    bool
		given, want addresses
	}{
		{name: "a name", join: "peers", want: derived},
		{name: "addresses", join: "10.0.0.4:7703 10.0.0.5", want: derived},
		{name: "no join list", want: onLoopback},
		{name: "peers on loopback", join: "localhost:7713 127.0.0.2", want: onLoopback},
		{name: "no secret", join: "peers", noSecret: true, want: onLoopback},
		{name: "no secret and no answer", join: "absent", noSecret: true, want: onLoopback},
		{name: "no secret but advertise", join: "peers", noSecret: true,
			given: addresses{advertise: "10.0.0.5"}, want: addresses{"127.0.0.1:7702", "127.0.0.1:7703", "10.0.0.5", ""}},
		{name: "only advertise", join: "absent",
			given: addresses{advertise: "203.0.113.1"}, want: addresses{":7702", ":7703", "203.0.113.1", ""}},
		{name: "only gossip", join: "absent",
			given: addresses{gossip: "192.168.0.5:1"}, want: addresses{"192.168.0.5:7702", "192.168.0.5:1", "", ""}},
		{name: "loopback on purpose", join: "peers", given: onLoopback, want: onLoopback},
		{name: "every address", join: "peers",
			given: addresses{":1", "0.0.0.0:2", "", "[::]:3"}, want: addresses{":1", "0.0.0.0:2", "10.0.0.5", "10.0.0.5:3"}},
	} {
		c := Config{Join: strings.Fields(test.join), Lookup: lookupPeers, machine: twoNetworks}
		c.Peer, c.Gossip, c.Advertise, c.HTTP = test.given.peer, test.given.gossip, test.given.advertise, test.given.http
		if !test.noSecret {
			c.Secrets = [][]byte{[]byte("a secret of the cluster")}
		}
		err := c.completeAddresses(t.Context())
		c.setDefaults()
		got := addresses{c.Peer, c.Gossip, c.Advertise, c.HTTP}
		if err != nil || got != test.want {
			t.Errorf("%s: got %v, %v; want %v", test.name, got, err, test.want)
		}
	}
}
