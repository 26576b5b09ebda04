package match

import (
	"fmt"
	"iter"
	"slices"

	"github.com/ringlimit/ringlimit/internal/rules/schema"
	"github.com/ringlimit/ringlimit/limit"
)

// An account is a customer with several keys. An account rule counts by account and not by client, so all keys
// share its counters. A request gets the account rules of its account's tier, and the other rules of its key's tier.

func (p *plan) countsByAccount() bool {
	return slices.ContainsFunc(p.rules, func(r *rule) bool { return slices.Contains(r.by, schema.AccountProperty) })
}

// AccountOf returns the request's account: the one in its client's entry, or else the one in its attributes. It
// returns "" if there is none.
func (s *Table) AccountOf(req *limit.Request) string { return s.CustomerOf(req).Account }

// OfAccount reports whether the Winner's counter belongs to an account, whose keys share it.
func (w *Winner) OfAccount() bool { return w.ofAccount }

// A step is an entity in which a search looks for rules.
type step struct {
	*entity               // nil if it does not exist
	hidden  dimensionMask // the entity's dimensions that the search skips
}

// steps has the entities of one request in the order of their precedence: the client, the key's tier, the
// account's tier if that is another tier, and the default tier.
type steps [4]step

const (
	keyTierStep     = 1
	accountTierStep = 2
)

// stepsFor returns the steps of a request, given the results of lookup. The account may be "".
func (s *Table) stepsFor(req *limit.Request, account string, client, tier, defaultTier *entity, m *Matches) steps {
	all := steps{{entity: client}, {entity: tier}, {}, {entity: defaultTier}}
	if account == "" {
		return all
	}
	accountTier := s.tierOfAccount(req, account, &m.accountTier)
	switch {
	case req.Key == "":
		return steps{onlyAccountRules(accountTier), onlyAccountRules(defaultTier)}
	case req.Tier == "" && (client == nil || client.tierName() == ""):
		all[keyTierStep] = step{entity: accountTier}
	case tier == nil || accountTier == nil || tier.origin != accountTier.origin:
		all[keyTierStep] = withoutAccountRules(tier)
		all[accountTierStep] = onlyAccountRules(accountTier)
	}
	return all
}

// tierOfAccount returns the tier of an account's entry, or else the tier that the request names. It copies the
// tier to own. It returns nil for the default tier.
func (s *Table) tierOfAccount(req *limit.Request, account string, own *entity) *entity {
	if entry := s.dir.accounts.table.Find(account); entry != nil && entry.Tier != "" {
		*own = s.tiers.byHandle[entry.Rules.tier]
	} else {
		*own = s.tiers.byName[req.Tier]
	}
	if !own.exists() || own.origin == s.tiers.defaultTier.origin {
		return nil
	}
	return own
}

func onlyAccountRules(tier *entity) step {
	if tier == nil {
		return step{}
	}
	return step{tier, ^tier.accountDims}
}

func withoutAccountRules(tier *entity) step {
	if tier == nil {
		return step{}
	}
	return step{tier, tier.accountDims}
}

// searchSteps searches the entities of a request.
func (q *search) searchSteps(all *steps) {
	for _, s := range all {
		q.hidden = s.hidden
		q.searchEntity(s.entity)
	}
}

// searchWithAccount finds the winners of a request that has an account, and applies the account's terms.
func (s *Table) searchWithAccount(q *search, client, tier, defaultTier *entity) error {
	all := s.stepsFor(q.req, q.account, client, tier, defaultTier, q.m)
	q.searchSteps(&all)
	if n := len(q.m.Winners); n > limit.MaxLimits {
		problem := fmt.Sprintf("and the account's tier together have %d limits for this request; at most %d are allowed", n, limit.MaxLimits)
		return &limit.InputError{Field: "key", Problem: "its tier " + problem}
	}
	if q.routeParsed && q.m.route.HasOtherReadings() {
		if err := q.addOtherReadings(&all); err != nil {
			return err
		}
	}
	if t := s.dir.accounts.termsOf(q.account); t != nil {
		s.tiers.applyTerms(t, q.m.Winners)
	}
	return nil
}

// AccountsOf yields the names of the accounts in the tier, in no particular order. It may visit every account.
func (s *Table) AccountsOf(tier string) iter.Seq[string] { return s.dir.accounts.inTier(tier) }

// Accounts returns the number of accounts whose entries name the tier.
func (s *Table) Accounts(tier string) int {
	if tier == "" {
		return 0
	}
	return s.dir.accounts.table.InTier(tier)
}
