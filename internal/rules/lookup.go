package rules

import (
	"maps"
	"net/netip"
	"slices"
	"sort"
	"time"

	"github.com/ringlimit/ringlimit/internal/rules/schema"
	"github.com/ringlimit/ringlimit/limit"
)

// BlocksOf returns all entries of blocked that match the request's client on any route, sorted by name.
// It visits every entry, so it is too slow for checks.
func (s *Set) BlocksOf(req *limit.Request, now time.Time) []ListEntry {
	matchesKey := s.blockMatcher(req, netip.Prefix{})
	matchesClient := func(ListEntry) bool { return false }
	if clientOf(req) != "" {
		own, from := asClient(req, BlockedEntity)
		matchesClient = s.blockMatcher(&own, from)
	}
	var blocks []ListEntry
	for e := range s.blocked.all {
		if !e.Expired(now) && (matchesKey(e) || matchesClient(e)) {
			blocks = append(blocks, e)
		}
	}
	sort.Slice(blocks, func(i, j int) bool { return blocks[i].Name() < blocks[j].Name() })
	return blocks
}

// blockMatcher returns a function that reports whether an entry matches a request by its Key, on any route. client is
// the network that a store has named as the request's client, if any.
func (s *Set) blockMatcher(req *limit.Request, client netip.Prefix) func(ListEntry) bool {
	q := listSearch{search: search{req: req, m: new(Matches)}, set: s, blocked: true}
	from := s.networks.sourceAddress(req)
	inKey, hasAddress := s.networks.otherKeyAddress(req)
	contains := func(network netip.Prefix) bool {
		return network.Contains(from) || hasAddress && network.Contains(inKey) || isVisitorsNetwork(client) && network.Overlaps(client)
	}
	return func(e ListEntry) bool {
		inNetwork := e.IP == "" || slices.ContainsFunc(s.networks.listedNetworks(BlockedEntity, e.IP), contains)
		return inNetwork && q.matchesClient(e.Client) && q.matchesAccount(e.Account)
	}
}

// Lacks returns the first value that the rule counts by and the request does not have, such as "ip". It
// returns "" if there is none. The request's account must be in its attributes; see [Set.AccountOf].
func (c *Consideration) Lacks(req *limit.Request) string {
	counted := &rule{pattern: c.RoutePattern}
	for _, label := range c.By {
		p, _ := schema.ParseProperty(label) // no problem: the rule was compiled
		counted.by = append(counted.by, p)
	}
	q := search{req: req, account: accountOf(req, nil)}
	return q.firstMissing(counted)
}

// ClientsWithRule returns how many clients have a rule of their own with this name. If there are no
// more than most, it also returns their sorted ids.
func (s *Set) ClientsWithRule(name string, most int) (ids []string, count int) {
	clients := s.index.withRule.Get(name)
	if clients.Len() <= most {
		ids = slices.Sorted(clients.Keys())
	}
	return ids, clients.Len()
}

// Tiers returns the sorted names of the tiers.
func (s *Set) Tiers() []string { return slices.Sorted(maps.Keys(s.tiers)) }

// IPv6Prefix returns how many bits of an IPv6 address identify a client; see [Set.WithIPv6Prefix].
func (s *Set) IPv6Prefix() int { return s.networks.ipv6Prefix() }
