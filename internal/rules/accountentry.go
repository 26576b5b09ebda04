package rules

import (
	"fmt"
	"iter"

	"github.com/ringlimit/ringlimit/internal/rules/schema"
)

// AccountsOf yields the names of the accounts in the tier, in no particular order. It may visit every account.
func (s *Set) AccountsOf(tier string) iter.Seq[string] { return s.dir.accounts.inTier(tier) }

// Accounts returns the number of accounts whose entries name the tier.
func (s *Set) Accounts(tier string) int {
	if tier == "" {
		return 0
	}
	return s.dir.accounts.table.InTier(tier)
}

// accountWarnings warns of an account whose tier does not exist, which two concurrent changes can cause.
func (s *Set) accountWarnings(name string) []string {
	e := s.dir.accounts.get(name)
	if !e.exists() || e.tierName() == "" || s.tiers.byName[e.tierName()].exists() {
		return nil
	}
	label := schema.Label(EntityName{Kind: AccountEntity, Name: name})
	return []string{fmt.Sprintf("%s: tier: %q does not exist; the tier %s applies", label, e.tierName(), DefaultTier)}
}

// skippedAccountRule describes an account rule that a client seems to get from its tier, although its account
// has no tier.
func (s *Set) skippedAccountRule(client entity) []string {
	if !client.hasAccount || client.tierName() == DefaultTier {
		return nil
	}
	tier := s.tiers.byName[client.tierName()]
	account := s.dir.accounts.get(client.account)
	if !tier.exists() || tier.accountDims == 0 || account.exists() && account.tierName() != "" {
		return nil
	}
	return []string{fmt.Sprintf("the rules of the tier %s that count by account do not apply, because the client's account has no tier; "+
		"write accounts: {NAME: {tier: %[1]s}}", tier.tierName())}
}
