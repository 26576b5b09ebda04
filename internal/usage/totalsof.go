package usage

import (
	"fmt"
	"slices"
	"strings"

	"github.com/ringlimit/ringlimit/internal/counter"
	"github.com/ringlimit/ringlimit/internal/customer"
	"github.com/ringlimit/ringlimit/internal/customer/keytext"
	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/rules/match"
	"github.com/ringlimit/ringlimit/internal/status"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/owner"
)

// A selectedCustomer has the names under which the totals of one customer are listed.
type selectedCustomer struct {
	clients  []string // empty for a whole account
	accounts []string
	address  string // if the key is an IP address
}

// selectedCustomer returns the customer that a filter names, or nil.
func (v *View) selectedCustomer(set *rules.Set, filter *status.CounterFilter) *selectedCustomer {
	if filter.Key == "" && filter.Account == "" {
		return nil
	}
	req := limit.Request{Key: filter.Key}
	if filter.Account != "" {
		req.Attributes = map[string]string{limit.AccountAttribute: filter.Account}
	}
	keytext.FitRequest(&req)
	c := new(selectedCustomer)
	if addr, ok := (customer.Reader{IPv6Prefix: set.IPv6Prefix()}).Address(&req); ok {
		req.IP = addr
		c.address = addr.String()
	}
	for _, name := range v.namesOf(set, req) {
		if account := set.AccountOf(&name); account != "" {
			c.accounts = appendNew(c.accounts, account)
		}
		if name.Key == "" {
			continue
		}
		c.clients = append(c.clients, name.Key, counter.HideKey(name.Key))
		if v.isHashing() {
			c.clients = append(c.clients, v.cfg.Namer.Hash(name.Key))
		}
	}
	return c
}

// owns reports whether a total is the customer's. A key also has the totals that it shares with its account.
func (c *selectedCustomer) owns(t *status.Total) bool {
	switch {
	case t.Client != "" && len(c.clients) > 0:
		return slices.Contains(c.clients, t.Client)
	case t.Account != "":
		return slices.Contains(c.accounts, t.Account)
	}
	return t.Client == "" && c.address != "" && t.By[counter.ByIP] == c.address
}

// An invoice job must notice a mistyped rule. But the rules list neither removed rules nor limits in code, so a name
// that they lack is refused only after no counter has accounted for it either.

// needsEvidence reports whether the filter's rule is a mistake unless a counter accounts for it.
func needsEvidence(set *rules.Set, filter *status.CounterFilter) bool {
	if filter.Rule == "" || filter.Partial || filter.Tier == status.EnvoyTier {
		return false
	}
	isOfDomain := func(domain string) bool { return strings.HasPrefix(filter.Rule, domain+"/") }
	if slices.ContainsFunc(set.Domains(), isOfDomain) {
		return false
	}
	for rule := range set.Rules() {
		if filter.MatchesRule(rule.Tier, rule.Name) {
			return false
		}
	}
	return true
}

// accountsForRule reports whether a counter shows that the filter's rule exists.
func accountsForRule(filter *status.CounterFilter, entry *owner.Entry) bool {
	c, ok := match.ParseCounter(entry.Name)
	return ok && c.Name == filter.Rule && (filter.Tier == "" || filter.Tier == limit.CallerTier && c.Tier == limit.CallerTier)
}

func unknownRule(filter *status.CounterFilter) error {
	if filter.Tier != "" && filter.Tier != limit.CallerTier {
		return &limit.InputError{Field: "rule", Problem: fmt.Sprintf("%.64q is not a rule of the tier %q", filter.Rule, filter.Tier)}
	}
	const problem = "%.64q is unknown: no rule and no counter has this name; check its spelling, or whether a limit in code was used in this period or the last"
	return &limit.InputError{Field: "rule", Problem: fmt.Sprintf(problem, filter.Rule)}
}
