package lists

import (
	"fmt"

	"github.com/ringlimit/ringlimit/internal/rules/route"
	"github.com/ringlimit/ringlimit/internal/rules/schema"
	"github.com/ringlimit/ringlimit/internal/transport/address"
)

// SizeProblems refuses a change that makes a list too large. A list that is too large already can still be made smaller.
func (e *Entries) SizeProblems(before *Entries) (problems []schema.Problem) {
	for _, kind := range Kinds {
		if n := e.Len(kind); n > max(schema.MaxListEntries, before.Len(kind)) {
			text := fmt.Sprintf("would have %d entries; at most %d are allowed", n, schema.MaxListEntries)
			problems = append(problems, schema.Problem{File: string(kind), Line: 1, Column: 1, Field: string(kind), Text: text})
		}
		n := e.list(kind).routes
		if n > max(schema.MaxListRoutes, before.list(kind).routes) {
			text := fmt.Sprintf("would be in %d entries; at most %d are allowed", n, schema.MaxListRoutes)
			problems = append(problems, schema.Problem{File: string(kind), Line: 1, Column: 1, Field: "route", Text: text})
		}
	}
	return problems
}

// Warnings warns of entries of blocked and exempt that do less than they seem to. onlyDomains says that the rules
// have domains of Envoy, and no tiers.
func (e *Entries) Warnings(onlyDomains bool) (warnings []string) {
	for _, kind := range Kinds {
		if kind == schema.ExemptEntity && e.Len(kind) > 0 && onlyDomains {
			warnings = append(warnings, "exempt: does not apply to Envoy's descriptors; "+
				"give the domain a descriptor with that value and unlimited: true instead")
		}
		if network, found := e.list(kind).firstNetworkAsClient(); found {
			warning := fmt.Sprintf("%s: client: %q matches only a key with exactly that text; "+
				"to match requests from that network, write ip in place of client", kind, network)
			if prefix, _ := address.ParsePrefix(network); kind == schema.ExemptEntity && isVisitorsNetwork(prefix) {
				warning += ", unless a store counts a visitor as that network"
			}
			warnings = append(warnings, warning)
		}
		for _, warning := range route.Warnings(e.list(kind).routePatterns()) {
			warnings = append(warnings, fmt.Sprintf("%s: route: %s", kind, warning))
		}
	}
	return append(warnings, e.lockoutWarnings()...)
}

// routePatterns returns the routes of the entries, in no particular order.
func (l *list) routePatterns() (patterns []string) {
	for name := range l.entries.Keys() { // the table has no routes
		if pattern := l.entries.Get(name).Route; pattern != "" {
			patterns = append(patterns, pattern)
		}
	}
	return patterns
}

// firstNetworkAsClient returns the first client, in sorted order, that is written like a network, a
// mistyped address or a line of a list. A valid address is a common key.
func (l *list) firstNetworkAsClient() (first string, found bool) {
	for e := range l.all {
		client := e.Client
		if e.Secret || !schema.ResemblesAddress(client) || found && client >= first {
			continue
		}
		if _, ok := address.Parse(address.CutKeyPrefix(client)); !ok {
			first = client
			found = true
		}
	}
	return first, found
}
