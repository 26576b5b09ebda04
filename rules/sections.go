package rules

import "github.com/ringlimit/ringlimit/internal/rules/document"

const maxDomainBytes = 12 << 20 // as canonical JSON; nodes exchange entities of up to 16 MiB

func maxValuesOf(kind EntityKind) int {
	if kind == DomainEntity {
		return document.MaxDomainValues
	}
	return document.MaxEntityValues
}

// section describes a top-level key of a rule file that has many entities.
type section struct {
	kind       EntityKind
	maxEntries int
	example    string
}

var sections = map[string]section{
	"tiers":    {TierEntity, MaxTiers, "{default: [" + ruleExample + "]}"},
	"clients":  {ClientEntity, MaxClients, "{cust_42: " + clientExample + "}"},
	"accounts": {AccountEntity, MaxAccounts, "{acme: " + accountExample + "}"},
	"domains":  {DomainEntity, MaxDomains, "{edge: {descriptors: [" + entryExample + "]}}"},
	"blocked":  {BlockedEntity, MaxListEntries, "[" + listEntryExample + "]"},
	"exempt":   {ExemptEntity, MaxListEntries, "[{route: GET /healthz}]"},
}

// sectionShapes returns what package document needs to know about the sections.
func sectionShapes() map[string]document.Section {
	shapes := make(map[string]document.Section, len(sections))
	for key, s := range sections {
		shapes[key] = document.Section{IsList: s.kind.IsList(), MaxEntries: s.maxEntries, MaxValues: maxValuesOf(s.kind), Example: s.example}
	}
	return shapes
}
