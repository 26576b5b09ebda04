package lists

import (
	"fmt"
	"iter"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/ringlimit/ringlimit/internal/bans/lockout"
	"github.com/ringlimit/ringlimit/internal/customer"
	"github.com/ringlimit/ringlimit/internal/rules/schema"
	"github.com/ringlimit/ringlimit/internal/transport/address"
)

// A Lockout is a network that a published list should not block.
type Lockout struct {
	Network string `json:"network"`
	Why     string `json:"why"` // such as "includes private addresses"
}

func (l Lockout) String() string { return l.Network + " " + l.Why }

// Lockouts returns those of the networks that include loopback, private, reserved or exempt addresses, or that are
// huge. Lists that are made for firewalls have such networks, and blocking them would deny the operator's own traffic.
func Lockouts(networks []string, exempt iter.Seq[schema.ListEntry], now time.Time) (found []Lockout) {
	var protected []netip.Prefix
	for e := range exempt {
		network, ok := matchedNetwork(e.IP)
		isForAnyAddress := lockout.IsHuge(network) && (e.Client != "" || e.Account != "" || e.Route != "")
		if ok && !e.Expired(now) && !isForAnyAddress {
			protected = append(protected, network)
		}
	}
	guard := lockout.NewGuard(protected)
	for _, text := range networks {
		network, _ := matchedNetwork(text)
		if why := guard.Risk(network); why != "" {
			found = append(found, Lockout{text, why})
		}
	}
	return found
}

// matchedNetwork returns the network that an entry with this ip matches by default.
func matchedNetwork(ip string) (netip.Prefix, bool) {
	network, ok := address.ParsePrefix(ip)
	if network.Addr().Is6() && !strings.Contains(ip, "/") {
		network = customer.IPv6Prefix(0).Widen(network)
	}
	return network, ok
}

// publishedListSize is the number of addresses from which a rule file's list is unlikely to be written by hand.
const publishedListSize = 100

// lockoutWarnings warns if a long list blocked has networks that a published list should not block.
func (e *Entries) lockoutWarnings() []string {
	var blocked []string
	for ban := range e.blocked.all {
		if ban.IP != "" && ban.Client == "" && ban.Account == "" && ban.Route == "" {
			blocked = append(blocked, ban.IP)
		}
	}
	if len(blocked) < publishedListSize {
		return nil
	}
	found := Lockouts(blocked, e.exempt.all, time.Time{})
	if len(found) == 0 {
		return nil
	}
	first := slices.MinFunc(found, func(a, b Lockout) int { return strings.Compare(a.Network, b.Network) })
	text := fmt.Sprintf("blocked: %s; if it comes from a published list, remove it", first)
	if len(found) > 1 {
		text += fmt.Sprintf(" and %d more such entries", len(found)-1)
	}
	return []string{text}
}
