// Package rules describes the rules of a node. [Parse] reads a rule file, and [New] takes rules that are written in Go.
// See docs/reference/rules.md for their meaning.
package rules

import (
	"time"

	internal "github.com/ringlimit/ringlimit/internal/rules"
)

// Set is a compiled set of rules: all tiers, clients, accounts and domains. It is immutable and safe for
// concurrent use. The zero Set has no rules.
//
// A changed Set shares its clients with the original, so the cost of a change does not depend on
// how many clients there are.
type Set = internal.Set

// Rule is a rule written in Go. Its fields correspond to the fields of a rule file, and their zero
// values select the defaults; see docs/reference/rules.md. [PerMinute] and similar functions create common
// rules.
type Rule = internal.Rule

// Entry is an argument of [New]: a tier, a client, an account, the list of regions, or entries of blocked or exempt.
type Entry = internal.Entry

// Override lists the fields of a tier's rule that differ for one client or account. A field with the zero value
// keeps the tier's value. See [Entry.WithOverride].
type Override = internal.Override

// Region is a cluster that shares the limits with scope: global with other clusters. It has these fields:
//
//	Name    string
//	Weight  int64    // determines the region's share of each global limit; with 0, the region only borrows
//	Connect []string // the addresses (host:port) of some of the region's nodes
//	Gone    bool     // the region no longer allows any requests, for when it cannot report that itself
type Region = internal.Region

// ListEntry is an entry of the list blocked or exempt. It needs at least one of IP, Client, Account and Route,
// and matches a request if all of those that it has match. It has these fields:
//
//	IP      string    // an address or a network
//	Client  string    // a key, or its hashed name
//	Route   string    // a pattern, as in route_pattern
//	Until   time.Time // when the entry ends; the zero Time means never
//	Secret  bool      // nodes store only the hash of Client
//	Account string    // matches all keys of the account
//	Reason  string    // a note for operators, which clients never see
//
// It has these methods:
//
//	Name() string                                // its name in the admin API
//	Expired(now time.Time) bool                  // whether it has ended at that time
//	Outlasts(other ListEntry) bool               // whether it ends later than the other entry
//	Entity(kind EntityKind) (EntityName, []byte) // the name and body under which it is stored
//
// A name looks like "ip=192.0.2.0/24" or "client=monitoring&route=GET /status". In the values, & is written as %26
// and % as %25.
type ListEntry = internal.ListEntry

// Change is one difference between two Sets.
type Change = internal.Change

// Error lists everything that is wrong with a rule file, in the file's order. It has these fields:
//
//	Problems []Problem // at least one, at most 20
//	More     int       // how many further problems are not listed; reading stops after 1,000
//
// A *Error is an error, whose method Error returns the problems one after the other.
type Error = internal.Error

// Names selects the name under which a client is counted if its key is a secret; see
// [limit.Request].Secret.
type Names = internal.Names

// The values of [Names].
const (
	PlainNames  = internal.PlainNames
	BothNames   = internal.BothNames
	HashedNames = internal.HashedNames
)

// Parse parses and compiles a rule file in YAML or JSON. The argument file is the name to use in
// messages. The error is an *[Error] that lists all problems, not just the first. A route_pattern in
// another gateway's syntax is only a warning here, but [Set.Check] rejects it. A configuration file
// for Envoy's rate limit service is parsed as by [ParseDomains].
func Parse(file string, data []byte) (*Set, error) {
	return internal.Parse(file, data)
}

// New compiles tiers and clients into a Set. The result is the same as that of [Parse] for an
// equivalent rule file, and errors use the field names of that file.
func New(entries ...Entry) (*Set, error) {
	return internal.New(entries...)
}

// MustNew is like [New], but panics if the rules are invalid. Use it for rules that are hard-coded in
// the program.
func MustNew(entries ...Entry) *Set {
	return internal.MustNew(entries...)
}

// Tier returns the entry for a tier. The rules of [DefaultTier] apply to requests without a tier, and
// wherever another tier has no matching rule.
func Tier(name string, rules ...Rule) Entry {
	return internal.Tier(name, rules...)
}

// Client returns the entry for a client, an IP address or a network. The entry assigns a tier, which
// may be empty, and rules that apply only to that client.
func Client(key, tier string, rules ...Rule) Entry {
	return internal.Client(key, tier, rules...)
}

// Account returns the argument of [New] for an account. Its tier, which may be empty, has the limits that count by
// account. It also applies to the account's keys that have no tier of their own.
func Account(name, tier string) Entry {
	return internal.Account(name, tier)
}

// Blocked returns the argument of [New] for requests that are always denied. It wins over [Exempt].
func Blocked(entries ...ListEntry) Entry {
	return internal.Blocked(entries...)
}

// Exempt returns the argument of [New] for requests that are never limited or counted.
func Exempt(entries ...ListEntry) Entry {
	return internal.Exempt(entries...)
}

// Regions returns the entry for the list of regions, to pass to [New].
func Regions(regions ...Region) Entry {
	return internal.Regions(regions...)
}

// Per returns a token bucket rule. A client may use n units at once, and the bucket refills steadily
// at n units per window.
func Per(name string, n int64, window time.Duration) Rule {
	return internal.Per(name, n, window)
}

// PerSecond returns a token bucket rule that allows n units per second; see [Per].
func PerSecond(name string, n int64) Rule {
	return internal.PerSecond(name, n)
}

// PerMinute returns a token bucket rule that allows n units per minute; see [Per].
func PerMinute(name string, n int64) Rule {
	return internal.PerMinute(name, n)
}

// PerHour returns a token bucket rule that allows n units per hour; see [Per].
func PerHour(name string, n int64) Rule {
	return internal.PerHour(name, n)
}

// Paced returns a leaky bucket rule. It lets n requests per window proceed at even intervals, and lets
// up to queue requests wait for their turn.
func Paced(name string, n int64, window time.Duration, queue int64) Rule {
	return internal.Paced(name, n, window, queue)
}

// AtOnce returns a concurrency limit: a client may have n requests running at the same time.
func AtOnce(name string, n int64) Rule {
	return internal.AtOnce(name, n)
}
