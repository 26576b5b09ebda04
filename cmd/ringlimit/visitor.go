package main

import (
	"context"
	"net/netip"
	"strings"

	"github.com/ringlimit/ringlimit/internal/admin/apiclient"
	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/status"
)

// hostSuffix marks an IPv6 address that does not stand for its network.
const hostSuffix = "/128"

// A visitor is the client that the node finds for an address. Only the node knows by which network it is counted.
type visitor struct{ status.Lookup }

// lookUpVisitor returns the visitor at an entry's address. The result is empty if the entry has no address, names exactly
// one IPv6 address, or the lookup fails: a ban must also work while the cluster is in trouble.
func lookUpVisitor(ctx context.Context, node *apiclient.Client, entry rules.ListEntry) visitor {
	if entry.IP == "" || strings.HasSuffix(entry.IP, hostSuffix) {
		return visitor{}
	}
	found, err := node.Search(ctx, entry.IP)
	if err != nil {
		return visitor{}
	}
	return visitor{found}
}

// visitorToBan is like lookUpVisitor, but skips the lookup, which reads a counter for every rule, if it cannot affect
// the ban. A network is always banned as it was typed. For an IPv4 address, the lookup matters only if Envoy would
// ignore the ban.
func visitorToBan(ctx context.Context, node *apiclient.Client, entry rules.ListEntry) visitor {
	addr, err := netip.ParseAddr(entry.IP)
	if err != nil || addr.Is4() && !mayPassEnvoy(ctx, node, entry.IP) {
		return visitor{}
	}
	return lookUpVisitor(ctx, node, entry)
}

// mayPassEnvoy reports whether Envoy counts an address in such a way that its ban has no effect there.
func mayPassEnvoy(ctx context.Context, node *apiclient.Client, ip string) bool {
	found, err := node.SearchDescriptors(ctx, ip)
	return err == nil && found.Known && found.BanRefusal != ""
}

// ownBan returns the address or network in the visitor's existing ban, or "". The ban of one IPv6 address is not that
// of a whole visitor.
func (v visitor) ownBan() string {
	for _, b := range v.Blocks {
		if b.Entry == v.BanEntry && !strings.HasSuffix(b.IP, hostSuffix) {
			return b.IP
		}
	}
	return ""
}

// refusal returns why a ban would not keep out a visitor behind Envoy, or "".
func (v visitor) refusal() string {
	if v.Subject.Kind != status.DescriptorSubject {
		return ""
	}
	return v.BanRefusal
}

// bannedNetworks returns the addresses and networks whose bans deny all of the visitor's requests.
func (v visitor) bannedNetworks() (networks []string) {
	if v.BanEntry == "" { // a network of many clients has the bans of each
		return nil
	}
	for _, b := range v.Blocks {
		if b.Entry == (rules.ListEntry{IP: b.IP}).Name() {
			networks = append(networks, b.IP)
		}
	}
	return networks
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
