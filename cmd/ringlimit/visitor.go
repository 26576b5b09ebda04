package main

import (
	"context"
	"net/netip"

	"github.com/ringlimit/ringlimit/internal/admin/apiclient"
	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/status"
)

// A visitor is the client that the node finds for an address. Only the node knows by which network it is counted.
type visitor struct{ status.Lookup }

// visitorToBan returns the visitor at an entry's address. The result is empty if the lookup fails, because a ban must
// also work while the cluster is in trouble.
//
// The lookup reads a counter for every rule, so it is skipped if it cannot affect the ban. A network is always banned as
// it was typed. For an IPv4 address, the lookup matters only if Envoy would ignore the ban.
func visitorToBan(ctx context.Context, node *apiclient.Client, entry rules.ListEntry) visitor {
	addr, err := netip.ParseAddr(entry.IP)
	if err != nil || addr.Is4() && !mayPassEnvoy(ctx, node, entry.IP) {
		return visitor{}
	}
	found, err := node.Search(ctx, entry.IP)
	if err != nil {
		return visitor{}
	}
	return visitor{found}
}

// mayPassEnvoy reports whether Envoy counts an address in such a way that its ban has no effect there.
func mayPassEnvoy(ctx context.Context, node *apiclient.Client, ip string) bool {
	found, err := node.SearchDescriptors(ctx, ip)
	return err == nil && found.Known && found.BanRefusal != ""
}

// refusal returns why a ban would not keep out a visitor behind Envoy, or "".
func (v visitor) refusal() string {
	if v.Subject.Kind != status.DescriptorSubject {
		return ""
	}
	return v.BanRefusal
}

// accountRefusal returns why the ban of a key would not keep out the client that Envoy counts under that name, or "".
func accountRefusal(ctx context.Context, node *apiclient.Client, entry rules.ListEntry) string {
	if entry.Client == "" {
		return ""
	}
	found, err := node.Search(ctx, entry.Client)
	isAccount := found.BanEntry == rules.ListEntry{Account: entry.Client}.Name()
	if err != nil || !isAccount || found.Subject.Kind != status.DescriptorSubject {
		return ""
	}
	return "Envoy has sent this name only as an account, such as an organization. To ban that account, use --account."
}
