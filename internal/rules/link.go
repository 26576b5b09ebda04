package rules

import (
	"fmt"
	"slices"
	"strings"

	"github.com/ringlimit/ringlimit/internal/rules/schema"
)

// linkWarnings returns the sorted warnings about entities that do not fit together.
func (s *Set) linkWarnings() (warnings []string) {
	for name := range s.tiers {
		warnings = append(warnings, s.tierWarnings(name)...)
	}
	for id := range s.clients.table.Names() {
		warnings = append(warnings, s.clientWarnings(id)...)
	}
	for name := range s.accounts.table.Names() {
		warnings = append(warnings, s.accountWarnings(name)...)
	}
	slices.Sort(warnings)
	return warnings
}

// newLinkWarnings returns the linkWarnings that the changes have brought. It visits only the entities
// that the changes can affect.
func (s *Set) newLinkWarnings(before *Set, changes map[EntityName][]byte) (warnings []string) {
	compare := func(was, is []string) {
		for _, w := range is {
			if !slices.Contains(was, w) {
				warnings = append(warnings, w)
			}
		}
	}
	_, regionsChanged := changes[EntityName{Kind: RegionsEntity, Name: RegionList}]
	for name := range s.tiers {
		_, changed := changes[EntityName{Kind: TierEntity, Name: name}]
		if changed || regionsChanged {
			compare(before.tierWarnings(name), s.tierWarnings(name))
		}
	}
	for _, name := range s.affectedAccounts(changes) {
		compare(before.accountWarnings(name), s.accountWarnings(name))
	}
	affected := s.clients.table.Names()
	if !regionsChanged {
		affected = slices.Values(s.affectedClients(before, changes))
	}
	for id := range affected {
		is := s.clientWarnings(id)
		if len(is) > 0 {
			compare(before.clientWarnings(id), is)
		}
	}
	slices.Sort(warnings)
	return warnings
}

// affectedClients returns the clients that may have new warnings after changes of tiers and clients.
func (s *Set) affectedClients(before *Set, changes map[EntityName][]byte) (ids []string) {
	for name := range changes {
		if name.Kind == ClientEntity {
			ids = append(ids, name.Name)
			ids = append(ids, s.networks.displaced(&before.networks, name.Name)...)
		}
	}
	var tiers []string
	for tier := range s.clients.table.Tiers() {
		state := s.stateOf(tier)
		if tier != "" && state != tierLimits && state != before.stateOf(tier) {
			tiers = append(tiers, tier)
		}
	}
	for _, members := range s.clients.table.NamesByTier(tiers) {
		ids = append(ids, members...)
	}
	slices.Sort(ids)
	return slices.Compact(ids)
}

// affectedAccounts returns the accounts that have changed, or whose tier was deleted.
func (s *Set) affectedAccounts(changes map[EntityName][]byte) (names []string) {
	var deleted []string
	for name := range changes {
		if name.Kind == AccountEntity {
			names = append(names, name.Name)
		} else if name.Kind == TierEntity && !s.get(name).exists() {
			deleted = append(deleted, name.Name)
		}
	}
	for _, members := range s.accounts.table.NamesByTier(deleted) {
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

func (s *Set) stateOf(name string) tierState {
	tier := s.tiers[name]
	switch {
	case !tier.exists():
		return tierMissing
	case len(tier.rules) > 0 || s.defaultTier.exists() && len(s.defaultTier.rules) > 0:
		return tierLimits
	}
	return tierEmpty
}

// tierWarnings warns of global rules without fitting regions, and of a name that is easily
// confused with "default".
func (s *Set) tierWarnings(name string) []string {
	at, e := EntityName{Kind: TierEntity, Name: name}, s.tiers[name]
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
func (s *Set) clientWarnings(id string) []string {
	at, e := EntityName{Kind: ClientEntity, Name: id}, s.clients.get(id)
	if !e.exists() {
		return nil
	}
	warnings := s.scopeWarnings(at, e)
	warnings = append(warnings, banWarnings(at, e)...)
	entry, unused := s.networks.unused(id)
	if unused {
		warnings = append(warnings, entry.warning())
	}
	if e.tierName() == "" {
		return warnings
	}
	if e.secret {
		at.Name = schema.HiddenKey
	}
	state := s.stateOf(e.tierName())
	switch {
	case state == tierMissing:
		warnings = append(warnings, fmt.Sprintf("%s: tier: %q does not exist; the tier %s applies", schema.Label(at), e.tierName(), DefaultTier))
	case state == tierEmpty && len(e.rules) == 0:
		warnings = append(warnings, fmt.Sprintf("%s: tier: %q has no rules, and neither does the tier %s: nothing limits the client", schema.Label(at), e.tierName(), DefaultTier))
	}
	return warnings
}
