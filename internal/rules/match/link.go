package match

import (
	"fmt"
	"slices"
	"strings"

	"github.com/ringlimit/ringlimit/internal/rules/schema"
	"github.com/ringlimit/ringlimit/internal/transport/address"
)

// LinkWarnings returns the sorted warnings about entities that do not fit together.
func (s *Table) LinkWarnings() (warnings []string) {
	for name := range s.tiers.byName {
		warnings = append(warnings, s.tierWarnings(name)...)
	}
	for id := range s.dir.clients.table.Names() {
		warnings = append(warnings, s.clientWarnings(id)...)
	}
	for name := range s.dir.accounts.table.Names() {
		warnings = append(warnings, s.accountWarnings(name)...)
	}
	slices.Sort(warnings)
	return warnings
}

// newLinkWarnings returns the LinkWarnings that the changes have brought.
func (c *Change) newLinkWarnings() (warnings []string) {
	compare := func(was, is []string) {
		for _, w := range is {
			if !slices.Contains(was, w) {
				warnings = append(warnings, w)
			}
		}
	}
	_, regionsChanged := c.Bodies[schema.EntityName{Kind: schema.RegionsEntity, Name: schema.RegionList}]
	for name := range c.After.tiers.byName {
		_, changed := c.Bodies[schema.EntityName{Kind: schema.TierEntity, Name: name}]
		if changed || regionsChanged {
			compare(c.Before.tierWarnings(name), c.After.tierWarnings(name))
		}
	}
	for _, name := range c.affectedAccounts() {
		compare(c.Before.accountWarnings(name), c.After.accountWarnings(name))
	}
	affected := c.After.dir.clients.table.Names()
	if !regionsChanged {
		affected = slices.Values(c.affectedClients())
	}
	for id := range affected {
		is := c.After.clientWarnings(id)
		if len(is) > 0 {
			compare(c.Before.clientWarnings(id), is)
		}
	}
	slices.Sort(warnings)
	return warnings
}

// affectedClients returns the clients that may have new warnings after changes of tiers and clients.
func (c *Change) affectedClients() (ids []string) {
	for name := range c.Bodies {
		if name.Kind == schema.ClientEntity {
			ids = append(ids, name.Name)
			ids = append(ids, c.After.dir.networks.displaced(&c.Before.dir.networks, name.Name)...)
		}
	}
	var tiers []string
	for tier := range c.After.dir.clients.table.Tiers() {
		state := c.After.tiers.stateOf(tier)
		if tier != "" && state != tierLimits && state != c.Before.tiers.stateOf(tier) {
			tiers = append(tiers, tier)
		}
	}
	for _, members := range c.After.dir.clients.table.NamesByTier(tiers) {
		ids = append(ids, members...)
	}
	slices.Sort(ids)
	return slices.Compact(ids)
}

// affectedAccounts returns the accounts that have changed, or whose tier was deleted.
func (c *Change) affectedAccounts() (names []string) {
	var deleted []string
	for name := range c.Bodies {
		if name.Kind == schema.AccountEntity {
			names = append(names, name.Name)
		} else if name.Kind == schema.TierEntity && !c.After.get(name).exists() {
			deleted = append(deleted, name.Name)
		}
	}
	for _, members := range c.After.dir.accounts.table.NamesByTier(deleted) {
		names = append(names, members...)
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// tierState says what a tier means for its clients.
type tierState uint8

const (
	tierLimits  tierState = iota // it has rules, or the default tier has
	tierEmpty                    // neither has rules
	tierMissing                  // it does not exist
)

func (ts *tiers) stateOf(name string) tierState {
	tier := ts.byName[name]
	switch {
	case !tier.exists():
		return tierMissing
	case len(tier.rules) > 0 || ts.defaultTier.exists() && len(ts.defaultTier.rules) > 0:
		return tierLimits
	}
	return tierEmpty
}

// tierWarnings warns of global rules without fitting regions, and of a name that is easily
// confused with "default".
func (s *Table) tierWarnings(name string) []string {
	at, e := schema.EntityName{Kind: schema.TierEntity, Name: name}, s.tiers.byName[name]
	if !e.exists() {
		return nil
	}
	warnings := s.scopeWarnings(at, e)
	if name != DefaultTier && strings.EqualFold(name, DefaultTier) {
		warnings = append(warnings, fmt.Sprintf("%s: is not the default tier; that name is %q, in lowercase", schema.Label(at), DefaultTier))
	}
	return warnings
}

// clientWarnings warns of global rules without fitting regions, of an entry that applies to no
// request, and of a tier that does not exist or limits nothing.
func (s *Table) clientWarnings(id string) []string {
	at, e := schema.EntityName{Kind: schema.ClientEntity, Name: id}, s.dir.clients.get(id)
	if !e.exists() {
		return nil
	}
	warnings := s.scopeWarnings(at, e)
	warnings = append(warnings, banWarnings(at, e)...)
	entry, unused := s.dir.networks.unused(id)
	if unused {
		warnings = append(warnings, entry.warning())
	}
	if e.tierName() == "" {
		return warnings
	}
	if e.secret {
		at.Name = schema.HiddenKey
	}
	state := s.tiers.stateOf(e.tierName())
	switch {
	case state == tierMissing:
		warnings = append(warnings, fmt.Sprintf("%s: tier: %q does not exist; the tier %s applies", schema.Label(at), e.tierName(), DefaultTier))
	case state == tierEmpty && len(e.rules) == 0:
		warnings = append(warnings, fmt.Sprintf("%s: tier: %q has no rules, and neither does the tier %s: nothing limits the client", schema.Label(at), e.tierName(), DefaultTier))
	}
	return warnings
}

// banWarnings warns of an entry for a network that has a limit of 0.
func banWarnings(name schema.EntityName, e entity) []string {
	for r := range e.counting {
		if r.Limit != 0 || r.Shadow {
			continue
		}
		network, ok := address.ParsePrefix(address.CutKeyPrefix(name.Name))
		if !ok || !address.IsPossible(address.CutKeyPrefix(name.Name)) {
			return nil
		}
		return []string{fmt.Sprintf("%s: %q has limit: 0, but a client at that address avoids it by sending any key; "+
			"to ban the address, write blocked: [{ip: %[3]q}] instead, or run ringlimit ban %[3]s", schema.Label(name), r.Name, address.NetworkText(network))}
	}
	return nil
}

// accountWarnings warns of an account whose tier does not exist, which two concurrent changes can cause.
func (s *Table) accountWarnings(name string) []string {
	e := s.dir.accounts.get(name)
	if !e.exists() || e.tierName() == "" || s.tiers.byName[e.tierName()].exists() {
		return nil
	}
	label := schema.Label(schema.EntityName{Kind: schema.AccountEntity, Name: name})
	return []string{fmt.Sprintf("%s: tier: %q does not exist; the tier %s applies", label, e.tierName(), DefaultTier)}
}
