package envoy

import (
	"context"
	"net/netip"
	"strings"
	"testing"
)

func TestOwnAddressOnTwoNetworks(t *testing.T) {
	bridge, shared := netip.MustParseAddr("172.18.0.2"), netip.MustParseAddr("10.0.1.2")
	names := map[string][]netip.Addr{"self": {bridge}, "other": {netip.MustParseAddr("::ffff:10.0.1.1")}, "tasks": {shared}}
	m := machine{
		addresses: []netip.Addr{bridge, shared},
		lookup:    func(_ context.Context, _, host string) ([]netip.Addr, error) { return names[host], nil },
		source: func(to netip.Addr) netip.Addr {
			switch {
			case to.IsLoopback():
				return to
			case netip.PrefixFrom(shared, 24).Contains(to):
				return shared
			}
			return bridge
		},
	}
	for _, test := range []struct {
		join     string
		want     netip.Addr
		warnings int
	}{
		{"10.0.1.1:7703", shared, 0},
		{"192.0.2.1", bridge, 0},
		{"192.0.2.1 10.0.1.2", shared, 0},
		{"self absent other:7703", shared, 0},
		{"tasks", shared, 0},
		{"self tasks", bridge, 1},
		{"absent", bridge, 1},
		{"127.0.0.1", bridge, 1},
		{"", bridge, 1},
	} {
		v := new(variables)
		got, err := v.ownAddress(m, strings.Fields(test.join))
		if err != nil || got != test.want.String() || len(v.warnings) != test.warnings {
			t.Errorf("join %q: got %s, %v, with the warnings %q; want %v", test.join, got, err, v.warnings, test.want)
		}
	}
}
