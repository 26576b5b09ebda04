package match

import (
	"fmt"
	"slices"

	"github.com/ringlimit/ringlimit/internal/rules/schema"
)

// A Change leads from one Table to the next. Its checks and warnings visit only the entities that it can affect.
type Change struct {
	Before, After *Table
	Bodies        map[schema.EntityName][]byte // nil for a deletion
	Names         []schema.EntityName          // of the bodies, sorted
}

// Problems returns the reasons to refuse the change. Only the entities in newOverrides are refused for overrides
// without an effect.
func (c *Change) Problems(newOverrides map[schema.EntityName][]byte) []schema.Problem {
	return slices.Concat(c.checkTiers(), c.checkNetworks(), c.checkOverrides(newOverrides), c.checkSize())
}

// Warnings returns the warnings that the change has brought.
func (c *Change) Warnings() (warnings []string) {
	for _, name := range c.Names {
		e := c.After.get(name)
		if e.exists() && e.origin != c.Before.get(name).origin {
			for _, m := range e.foreignPatterns {
				warnings = append(warnings, m.Warning())
			}
		}
	}
	return slices.Concat(warnings, c.newOverrideWarnings(), c.newLinkWarnings())
}

// checkNetworks refuses a new entry for a network if it would have no effect, or would
// take the effect from another one.
func (c *Change) checkNetworks() (problems []schema.Problem) {
	for _, name := range c.Names {
		if name.Kind != schema.ClientEntity || !c.After.get(name).exists() || c.Before.get(name).exists() {
			continue
		}
		entry, unused := c.After.dir.networks.unused(name.Name)
		if unused {
			problems = append(problems, entry.Problem)
			continue
		}
		for _, id := range c.After.dir.networks.displaced(&c.Before.dir.networks, name.Name) {
			loser, _ := c.After.dir.networks.unused(id)
			if loser.winner == name.Name && c.Before.dir.clients.has(id) {
				problems = append(problems, newUnusedEntry(name.Name, id, loser.network).Problem)
			}
		}
	}
	return problems
}

// checkTiers refuses changes that leave a client without its tier, unless the tier was
// missing before.
func (c *Change) checkTiers() (problems []schema.Problem) {
	var deleted []string
	for _, name := range c.Names {
		if name.Kind == schema.TierEntity && !c.After.get(name).exists() && c.Before.get(name).exists() {
			deleted = append(deleted, name.Name)
		}
	}
	clients, accounts := c.After.dir.clients.table.NamesByTier(deleted), c.After.dir.accounts.table.NamesByTier(deleted)
	for _, name := range c.Names {
		e := c.After.get(name)
		switch {
		case name.Kind.IsCustomer() && e.exists() && e.tierName() != "" && !c.After.tiers.byName[e.tierName()].exists():
			problems = append(problems, schema.Problem{File: schema.Label(name), Line: 1, Column: 1, Field: "tier",
				Text: fmt.Sprintf("%q is unknown; %s", e.tierName(), c.After.tiers.known)})
		case name.Kind == schema.TierEntity:
			problems = append(problems, leftInTier(name, schema.ClientEntity, clients[name.Name], c.Bodies)...)
			problems = append(problems, leftInTier(name, schema.AccountEntity, accounts[name.Name], c.Bodies)...)
		}
	}
	return problems
}

// leftInTier returns a problem if a deleted tier has members that the changes leave alone. It overwrites members.
func leftInTier(tier schema.EntityName, kind schema.EntityKind, members []string, changes map[schema.EntityName][]byte) []schema.Problem {
	left := slices.DeleteFunc(members, func(name string) bool { return changes[schema.EntityName{Kind: kind, Name: name}] != nil })
	if len(left) == 0 {
		return nil
	}
	text := fmt.Sprintf("is the tier of %.64q and %d more %ss; move them to another tier first", slices.Min(left), len(left)-1, kind)
	return []schema.Problem{{File: schema.Label(tier), Line: 1, Column: 1, Text: text}}
}

// checkSize refuses changes that make the Table too large. A Table that is too large already, which
// merging the two sides of a network partition may cause, can still be changed and made smaller.
func (c *Change) checkSize() (problems []schema.Problem) {
	for kind, most := range map[schema.EntityKind]int{
		schema.TierEntity: schema.MaxTiers, schema.ClientEntity: schema.MaxClients,
		schema.AccountEntity: schema.MaxAccounts, schema.DomainEntity: schema.MaxDomains,
	} {
		n := c.After.count(kind)
		if n > max(most, c.Before.count(kind)) {
			problems = append(problems, schema.Problem{File: string(kind) + "s", Line: 1, Column: 1, Text: fmt.Sprintf("would be %d; at most %d are allowed", n, most)})
		}
	}
	return problems
}
