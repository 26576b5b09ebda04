package match_test

import (
	"github.com/ringlimit/ringlimit/internal/rules"
	matcher "github.com/ringlimit/ringlimit/internal/rules/match"
	"github.com/ringlimit/ringlimit/internal/rules/schema"
)

// The tests get their tables from package rules, which imports this package. So they are external tests, and use these
// names of both packages.

type (
	Set        = rules.Set
	File       = rules.File
	EntityKind = rules.EntityKind
	EntityName = rules.EntityName
	Error      = rules.Error
	Problem    = rules.Problem
	Raise      = rules.Raise
	Namer      = rules.Namer
	Names      = rules.Names
)

type (
	Table      = matcher.Table
	Editor     = matcher.Editor
	Winner     = matcher.Winner
	Matches    = matcher.Matches
	CallerRule = matcher.CallerRule
)

const (
	DefaultTier    = rules.DefaultTier
	PlainNames     = rules.PlainNames
	BothNames      = rules.BothNames
	HashedNames    = rules.HashedNames
	HashedPrefix   = rules.HashedPrefix
	TierEntity     = rules.TierEntity
	ClientEntity   = rules.ClientEntity
	DomainEntity   = rules.DomainEntity
	AccountEntity  = rules.AccountEntity
	RegionsEntity  = rules.RegionsEntity
	BlockedEntity  = rules.BlockedEntity
	ExemptEntity   = rules.ExemptEntity
	RegionList     = rules.RegionList
	MaxTiers       = rules.MaxTiers
	MaxClients     = rules.MaxClients
	MaxRules       = rules.MaxRules
	MaxSourceBytes = rules.MaxSourceBytes
)

var (
	Parse            = rules.Parse
	ParseToStore     = rules.ParseToStore
	ParseDomains     = rules.ParseDomains
	ParseTierBody    = schema.CanonicalTier
	ParseClientBody  = rules.ParseClientBody
	ParseAccountBody = rules.ParseAccountBody
	WithTierChange   = rules.WithTierChange
)

var (
	CompileCallerLimit = matcher.CompileCallerLimit
	ParseCounter       = matcher.ParseCounter
	PartOf             = matcher.PartOf
)

// These come from export_test.go.
const (
	AccountGroups     = matcher.AccountGroups
	MaxClientWarnings = matcher.MaxClientWarnings
)

var (
	IndexOfCounter = matcher.IndexOfCounter
	IsQuota        = matcher.IsQuota
)
