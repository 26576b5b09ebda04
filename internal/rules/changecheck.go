package rules

import (
	"fmt"
	"slices"

	"github.com/ringlimit/ringlimit/internal/rules/schema"
)

// A change leads from one Set to the next. Its checks and warnings visit only the entities that it can affect.
type change struct {
	before, after *Set
	bodies        map[EntityName][]byte // nil for a deletion
	names         []EntityName          // of the bodies, sorted
}

// checkNetworks refuses a new entry for a network if it would have no effect, or would
// take the effect from another one.
func (c *change) checkNetworks() (problems []Problem) {
	for _, name := range c.names {
		if name.Kind != ClientEntity || !c.after.get(name).exists() || c.before.get(name).exists() {
			continue
		}
		entry, unused := c.after.dir.networks.unused(name.Name)
		if unused {
			problems = append(problems, entry.Problem)
			continue
		}
		for _, id := range c.after.dir.networks.displaced(&c.before.dir.networks, name.Name) {
			loser, _ := c.after.dir.networks.unused(id)
			if loser.winner == name.Name && c.before.dir.clients.has(id) {
				problems = append(problems, newUnusedEntry(name.Name, id, loser.network).Problem)
			}
		}
	}
	return problems
}

// checkTiers refuses changes that leave a client without its tier, unless the tier was
// missing before.
func (c *change) checkTiers() (problems []Problem) {
	var deleted []string
	for _, name := range c.names {
		if name.Kind == TierEntity && !c.after.get(name).exists() && c.before.get(name).exists() {
			deleted = append(deleted, name.Name)
		}
	}
	clients, accounts := c.after.dir.clients.table.NamesByTier(deleted), c.after.dir.accounts.table.NamesByTier(deleted)
	for _, name := range c.names {
		e := c.after.get(name)
		switch {
		case name.Kind.IsCustomer() && e.exists() && e.tierName() != "" && !c.after.tiers.byName[e.tierName()].exists():
			problems = append(problems, Problem{File: schema.Label(name), Line: 1, Column: 1, Field: "tier",
				Text: fmt.Sprintf("%q is unknown; %s", e.tierName(), c.after.tiers.known)})
		case name.Kind == TierEntity:
			problems = append(problems, leftInTier(name, ClientEntity, clients[name.Name], c.bodies)...)
			problems = append(problems, leftInTier(name, AccountEntity, accounts[name.Name], c.bodies)...)
		}
	}
	return problems
}

// leftInTier returns a problem if a deleted tier has members that the changes leave alone. It overwrites members.
func leftInTier(tier EntityName, kind EntityKind, members []string, changes map[EntityName][]byte) []Problem {
	left := slices.DeleteFunc(members, func(name string) bool { return changes[EntityName{Kind: kind, Name: name}] != nil })
	if len(left) == 0 {
		return nil
	}
	text := fmt.Sprintf("is the tier of %.64q and %d more %ss; move them to another tier first", slices.Min(left), len(left)-1, kind)
	return []Problem{{File: schema.Label(tier), Line: 1, Column: 1, Text: text}}
}

// checkSize refuses changes that make the Set too large. A Set that is too large already, which
// merging the two sides of a network partition may cause, can still be changed and made smaller.
func (c *change) checkSize() (problems []Problem) {
	for kind, most := range map[EntityKind]int{TierEntity: MaxTiers, ClientEntity: MaxClients, AccountEntity: MaxAccounts, DomainEntity: MaxDomains} {
		n := c.after.count(kind)
		if n > max(most, c.before.count(kind)) {
			problems = append(problems, Problem{File: string(kind) + "s", Line: 1, Column: 1, Text: fmt.Sprintf("would be %d; at most %d are allowed", n, most)})
		}
	}
	return problems
}
