package admin

import (
	"context"
	"fmt"
	"net/netip"
	"slices"
	"time"

	"github.com/ringlimit/ringlimit/internal/customer"
	"github.com/ringlimit/ringlimit/internal/node"
	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/status"
	"github.com/ringlimit/ringlimit/limit"
)

// reachLookupTime bounds the search for the networks of stores, which delays the response.
const reachLookupTime = 2 * time.Second

// A banReach is what a ban of an IPv6 address denies beyond that address. A store may know a visitor only by a wide
// network, and denies all of that network if any part of it is banned.
type banReach struct {
	networks []netip.Prefix // by which stores count the banned visitor
	blocks   []status.Block // all that deny the visitor; nil if there are no networks
}

func reachOf(n *node.Node, ban rules.ListEntry) (reach banReach) {
	banned := n.Rules().Lists().NetworkOfBan(ban.IP)
	if !banned.Addr().Is6() || ban.Client != "" || ban.Account != "" || ban.Route != "" {
		return reach
	}
	ctx, cancel := context.WithTimeout(context.Background(), reachLookupTime)
	defer cancel()
	found, _ := n.FindCustomer(ctx, status.Subject{Kind: status.AddressSubject, Name: ban.IP}, limit.Request{}) // nothing is found after an error
	for _, l := range found.Limits {
		network, ok := customer.Network(l.Subject.Name)
		if ok && network.Bits() < banned.Bits() && !slices.Contains(reach.networks, network) {
			reach.networks = append(reach.networks, network)
			reach.blocks = found.Blocks
		}
	}
	return reach
}

func (r banReach) sentences() (all []string) {
	for _, network := range r.networks {
		all = append(all, fmt.Sprintf("An application counts this visitor as the network %s, so it denies that whole network.", network))
	}
	return all
}
