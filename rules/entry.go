package rules

import (
	"time"

	"github.com/ringlimit/ringlimit/internal/rules/schema"
)

// Entry is an argument of [New]: a tier, a client, an account, the list of regions, or entries of blocked or exempt.
type Entry struct {
	name    schema.EntityName
	tier    string // of a client or account
	account string // of a client
	rules   []Rule
	regions []schema.Region
	listed  []schema.ListEntry

	overrides  object // of a client or account
	billingDay *int   // of a client or account
}

// Tier returns the entry for a tier. The rules of the tier "default" apply to requests without a tier, and
// wherever another tier has no matching rule.
func Tier(name string, rules ...Rule) Entry {
	return Entry{name: schema.EntityName{Kind: schema.TierEntity, Name: name}, rules: rules}
}

// Client returns the entry for a client, an IP address or a network. The entry assigns a tier, which
// may be empty, and rules that apply only to that client.
func Client(key, tier string, rules ...Rule) Entry {
	return Entry{name: schema.EntityName{Kind: schema.ClientEntity, Name: key}, tier: tier, rules: rules}
}

// Account returns the entry for an account. Its tier, which may be empty, has the limits that count by
// account. It also applies to the account's keys that have no tier of their own.
func Account(name, tier string) Entry {
	return Entry{name: schema.EntityName{Kind: schema.AccountEntity, Name: name}, tier: tier}
}

// InAccount returns a copy of a client's entry whose key belongs to the account, whatever account its requests name.
func (e Entry) InAccount(name string) Entry {
	e.account = name
	return e
}

// ListEntry is an entry of the list blocked or exempt. It needs at least one of IP, Client, Account and Route,
// and matches a request if all of those that it has match.
type ListEntry struct {
	IP     string    // an address or a network
	Client string    // a key, or its hashed name
	Route  string    // a pattern, as in route_pattern
	Until  time.Time // when the entry ends; the zero Time means never
	Secret bool      // nodes store only the hash of Client

	Account string // matches all keys of the account
	Reason  string // a note for operators, which clients never see
}

// Blocked returns the argument of [New] for requests that are always denied. It wins over [Exempt].
func Blocked(entries ...ListEntry) Entry { return list(schema.BlockedEntity, entries) }

// Exempt returns the argument of [New] for requests that are never limited or counted.
func Exempt(entries ...ListEntry) Entry { return list(schema.ExemptEntity, entries) }

func list(kind schema.EntityKind, entries []ListEntry) Entry {
	e := Entry{name: schema.EntityName{Kind: kind}}
	for _, listed := range entries {
		e.listed = append(e.listed, schema.ListEntry(listed))
	}
	return e
}

// Region is a cluster that shares the limits with scope: global with other clusters.
type Region struct {
	Name    string
	Weight  int64    // determines the region's share of each global limit; with 0, the region only borrows
	Connect []string // the addresses (host:port) of some of the region's nodes
	Gone    bool     // the region no longer allows any requests, for when it cannot report that itself
}

// Regions returns the entry for the list of regions.
func Regions(regions ...Region) Entry {
	e := Entry{name: schema.EntityName{Kind: schema.RegionsEntity, Name: schema.RegionList}}
	for _, region := range regions {
		e.regions = append(e.regions, schema.Region(region))
	}
	return e
}
