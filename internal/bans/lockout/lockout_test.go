package lockout

import (
	"net/netip"
	"slices"
	"testing"

	"pgregory.net/rapid"
)

func TestRisk(t *testing.T) {
	g := NewGuard([]netip.Prefix{netip.MustParsePrefix("203.0.113.7/32")})
	for network, want := range map[string]string{
		"127.0.0.1/32":   "includes loopback addresses",
		"::/64":          "includes loopback addresses",
		"10.1.0.0/16":    "includes private addresses",
		"172.0.0.0/8":    "includes private addresses",
		"fd00::/8":       "includes private addresses",
		"169.254.0.0/16": "includes link-local addresses",
		"224.0.0.0/3":    "includes reserved addresses",
		"203.0.113.0/24": "overlaps the exempt network 203.0.113.7/32",
		"32.0.0.0/3":     "is a huge range",
		"2000::/3":       "is a huge range",
		"42.128.0.0/12":  "",
		"192.0.2.0/24":   "",
		"2001:db8::/32":  "",
	} {
		if got := g.Risk(netip.MustParsePrefix(network)); got != want {
			t.Errorf("%s: got %q, want %q", network, got, want)
		}
	}
}

func TestLawSearchFindsEveryOverlap(t *testing.T) {
	networks := rapid.Custom(func(t *rapid.T) netip.Prefix {
		addr := netip.AddrFrom4([4]byte{192, 0, 2, rapid.Byte().Draw(t, "host")})
		return netip.PrefixFrom(addr, rapid.IntRange(24, 32).Draw(t, "bits")).Masked()
	})
	rapid.Check(t, func(t *rapid.T) {
		exempt := rapid.SliceOfN(networks, 0, 8).Draw(t, "exempt")
		network := networks.Draw(t, "network")
		if _, found := NewGuard(exempt).exemptIn(network); found != slices.ContainsFunc(exempt, network.Overlaps) {
			t.Fatalf("found is %t", found)
		}
	})
}
