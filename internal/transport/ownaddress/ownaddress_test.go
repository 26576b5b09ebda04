package ownaddress

import (
	"context"
	"errors"
	"net/netip"
	"strings"
	"testing"
)

var (
	bridge = netip.MustParseAddr("172.18.0.2") // has the default route
	shared = netip.MustParseAddr("10.0.1.2")
	ipv6   = netip.MustParseAddr("fd00::2")
)

func source(to netip.Addr) netip.Addr {
	switch {
	case to.IsLoopback():
		return to
	case to.Is6():
		return ipv6
	case netip.PrefixFrom(shared, 24).Contains(to):
		return shared
	}
	return bridge
}

func resolve(t *testing.T, join string) Peers {
	names := map[string][]string{
		"self": {"172.18.0.2"}, "other": {"::ffff:10.0.1.1"}, "tasks": {"10.0.1.2"},
		"six": {"fd00::1"}, "both": {"fd00::1", "10.0.1.1"}, "localhost": {"127.0.0.1", "::1"},
		"debian": {"127.0.1.1"},
	}
	return Resolve(t.Context(), strings.Fields(join), func(_ context.Context, host string) ([]string, error) { return names[host], nil })
}

func TestChooseOnTwoNetworks(t *testing.T) {
	m := Machine{Addresses: []netip.Addr{bridge, shared}, Source: source}
	for join, want := range map[string]netip.Addr{
		"10.0.1.1:7703":          shared,
		"192.0.2.1":              bridge,
		"192.0.2.1 10.0.1.2":     shared,
		"self absent other:7703": shared,
		"tasks":                  shared,
	} {
		got, err := m.Choose(resolve(t, join))
		if err != nil || got != want {
			t.Errorf("join %q: got %v, %v; want %v", join, got, err, want)
		}
	}
	for _, join := range []string{"self tasks", "absent", "127.0.0.1", ""} {
		got, err := m.Choose(resolve(t, join))
		ambiguous, ok := errors.AsType[*AmbiguousError](err)
		if !ok || len(ambiguous.Candidates) != 2 {
			t.Errorf("join %q: got %v, %v; want both addresses as candidates", join, got, err)
		}
	}
}

func TestChooseWithBothFamilies(t *testing.T) {
	m := Machine{Addresses: []netip.Addr{shared, ipv6}, Source: source}
	for join, want := range map[string]netip.Addr{"absent": shared, "both": shared, "six": ipv6} {
		got, err := m.Choose(resolve(t, join))
		if err != nil || got != want {
			t.Errorf("join %q: got %v, %v; want %v", join, got, err, want)
		}
	}
}

func TestChooseWithoutANetwork(t *testing.T) {
	_, err := Machine{Source: source}.Choose(resolve(t, "other"))
	if !errors.Is(err, ErrNoAddress) {
		t.Errorf("got %v, want %v", err, ErrNoAddress)
	}
}

func TestOnLoopback(t *testing.T) {
	for join, want := range map[string]bool{"127.0.0.2:7713 localhost": true, "localhost other": false, "absent": false, "debian": false} {
		if got := resolve(t, join).OnLoopback(); got != want {
			t.Errorf("join %q: got %v, want %v", join, got, want)
		}
	}
}
