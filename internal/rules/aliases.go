package rules

import (
	"github.com/ringlimit/ringlimit/internal/customer"
	"github.com/ringlimit/ringlimit/internal/rules/match"
	"github.com/ringlimit/ringlimit/internal/rules/schema"
)

// The types of the rule language that this package's functions take and return.
type (
	BlockChange = schema.BlockChange
	EntityKind  = schema.EntityKind
	EntityName  = schema.EntityName
	Error       = schema.Error
	ListEntry   = schema.ListEntry
	Problem     = schema.Problem
	Raise       = schema.Raise
	Region      = schema.Region
)

// The names of clients; see package customer.
type (
	Namer = customer.Namer
	Names = customer.Names
)

// The values of Names, and the start of a hashed name.
const (
	PlainNames   = customer.PlainNames
	BothNames    = customer.BothNames
	HashedNames  = customer.HashedNames
	HashedPrefix = customer.HashedPrefix
)

// The values of an EntityName.
const (
	TierEntity    = schema.TierEntity
	ClientEntity  = schema.ClientEntity
	DomainEntity  = schema.DomainEntity
	AccountEntity = schema.AccountEntity
	RegionsEntity = schema.RegionsEntity
	BlockedEntity = schema.BlockedEntity
	ExemptEntity  = schema.ExemptEntity
	RaiseEntity   = schema.RaiseEntity
	RegionList    = schema.RegionList
	DigestPrefix  = schema.DigestPrefix
)

// DefaultTier is the tier of a request that has no other.
const DefaultTier = match.DefaultTier

// The limits that callers check before they pass rules on.
const (
	MaxTiers           = schema.MaxTiers
	MaxClients         = schema.MaxClients
	MaxAccounts        = schema.MaxAccounts
	MaxDomains         = schema.MaxDomains
	MaxRules           = schema.MaxRules
	MaxSourceBytes     = schema.MaxSourceBytes
	MaxDomainFileBytes = schema.MaxDomainFileBytes
	MaxRegions         = schema.MaxRegions
	MaxRaises          = schema.MaxRaises
	MaxWeight          = schema.MaxWeight
	MaxListEntries     = schema.MaxListEntries
)
