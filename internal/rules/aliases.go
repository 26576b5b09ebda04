package rules

import "github.com/ringlimit/ringlimit/internal/rules/schema"

// This file has the types and constants of the rule language, which package schema defines. The documentation of an
// alias does not show its fields and methods, so each comment lists them.

// Limits on the size of a [Set], and of each tier or client.
const (
	MaxTiers     = schema.MaxTiers     // 1,000
	MaxClients   = schema.MaxClients   // 100,000
	MaxAccounts  = schema.MaxAccounts  // 100,000
	MaxDomains   = schema.MaxDomains   // 10,000
	MaxRules     = schema.MaxRules     // 1,000 per tier or client
	MaxBodyBytes = schema.MaxBodyBytes // 1 MiB
)

// MaxSourceBytes is the maximum size of a rule file, 256 MiB. It is twice the maximum size of a cluster's
// rules, which leaves room for indentation.
const MaxSourceBytes = schema.MaxSourceBytes

// MaxDomainFileBytes is the maximum size of a configuration file for Envoy's rate limit service, 32 MiB.
const MaxDomainFileBytes = schema.MaxDomainFileBytes

// MaxPriority is the highest priority of a rule, 1,000,000. The lowest is -MaxPriority.
const MaxPriority = schema.MaxPriority

// MaxDimensions is the maximum number of entries in a rule's `by`, 8. It bounds the length of counter names.
const MaxDimensions = schema.MaxDimensions

// MaxEntityDimensions is the maximum number of different dimensions in the rules of one tier or client, 32.
const MaxEntityDimensions = schema.MaxEntityDimensions

// MaxTies is the maximum number of rules that may apply together in one dimension, 16.
const MaxTies = schema.MaxTies

// MaxEntityLimits is the maximum number of rules of one tier or client that may apply to one request.
// A request can match rules in three entities: its client, its tier and the default tier. Each entity
// gets a third of limit.MaxLimits, because entities are changed independently and any three valid
// entities must also be valid together.
const MaxEntityLimits = schema.MaxEntityLimits

// Limits on the list of regions.
const (
	MaxRegions = schema.MaxRegions // 16
	MaxWeight  = schema.MaxWeight  // 1,000,000
)

// Limits on the size of the lists blocked and exempt. Each list has its own.
const (
	MaxListEntries = schema.MaxListEntries // 150,000
	MaxListRoutes  = schema.MaxListRoutes  // 1,000 entries with a route, which are tried one by one
)

// EntityKind is a string that distinguishes tiers, clients, accounts, domains, the list of regions, and the entries of
// blocked and exempt. It has these methods:
//
//	IsCustomer() bool // a client or account; both can have a tier, overrides and a billing day
//	IsList() bool     // an entry of blocked or exempt
type EntityKind = schema.EntityKind

// The kinds of entities.
const (
	TierEntity    EntityKind = schema.TierEntity    // "tier"
	ClientEntity  EntityKind = schema.ClientEntity  // "client"
	DomainEntity  EntityKind = schema.DomainEntity  // "domain": an Envoy domain; see package descriptor
	AccountEntity EntityKind = schema.AccountEntity // "account": a customer with several keys
	RegionsEntity EntityKind = schema.RegionsEntity // "regions": the list of regions, whose name is always RegionList
	BlockedEntity EntityKind = schema.BlockedEntity // "blocked": one entry of the list blocked; see ListEntry
	ExemptEntity  EntityKind = schema.ExemptEntity  // "exempt": one entry of the list exempt
)

// RegionList is the Name of the only entity of kind [RegionsEntity], "all".
const RegionList = schema.RegionList

// EntityName names a tier, a client, an account, a domain, the list of regions, or one entry of blocked or exempt. Each
// is written and replicated as a whole. An EntityName has these fields:
//
//	Kind EntityKind
//	Name string
//
// Its methods String and MarshalText return the name in the form "tier/free" or "client/cust_42", and UnmarshalText
// parses that form.
type EntityName = schema.EntityName

// ParseEntityName parses a name in the form "tier/free".
func ParseEntityName(text string) (EntityName, error) { return schema.ParseEntityName(text) }

// Problem is one mistake in a rule file or request body. It has these fields:
//
//	File   string
//	Line   int    // starting at 1
//	Column int    // in characters, starting at 1
//	Field  string // path of the field, like tiers.free[0].limit; may be empty
//	Text   string // what is wrong, and how to fix it
//	Source string // the text of the line; may be empty
//
// Its method String returns "file:line:column: field: text", then the source line with a mark under the column.
type Problem = schema.Problem

// Error lists everything that is wrong with a rule file, in the file's order. It has these fields:
//
//	Problems []Problem // at least one, at most 20
//	More     int       // how many further problems are not listed; reading stops after 1,000
//
// A *Error is an error, whose method Error returns the problems one after the other.
type Error = schema.Error

// Region is a cluster that shares the limits with scope: global with other clusters. It has these fields:
//
//	Name    string
//	Weight  int64    // determines the region's share of each global limit; with 0, the region only borrows
//	Connect []string // the addresses (host:port) of some of the region's nodes
//	Gone    bool     // the region no longer allows any requests, for when it cannot report that itself
type Region = schema.Region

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
type ListEntry = schema.ListEntry

// A BlockChange blocks or unblocks many addresses and networks at once. It is the body of PATCH /v1/blocked, and has
// these fields:
//
//	Add     []string
//	Remove  []string
//	Until   time.Time // of the added entries
//	Reason  string
//	Replace bool
//	DryRun  bool // reports what the change would do, but changes nothing
//
// The Reason names a published list, and the change adds and removes only that list's bans. Without a Reason, it
// removes a ban that has no reason, or else the only ban that commands have put on the address.
//
// Replace also removes the list's addresses and networks that are not in Add. If Add is empty, it also removes
// those that were blocked by hand with this Reason.
type BlockChange = schema.BlockChange
