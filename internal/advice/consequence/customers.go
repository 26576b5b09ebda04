package consequence

import (
	"fmt"
	"slices"

	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/rules/match"
)

// standing is a client or an account in one set of rules.
type standing struct {
	match.Description // zero if there is no entry

	account match.Description // the entry of a client's account; zero if there is none
}

func standingOf(set *rules.Set, name rules.EntityName) (s standing) {
	s.Description, _ = set.DescribeCustomer(name)
	s.account, _ = set.DescribeCustomer(accountName(s.Account))
	return s
}

func accountName(name string) rules.EntityName {
	return rules.EntityName{Kind: rules.AccountEntity, Name: name}
}

// situation is equal for customers to whom the same happens. A restore may change 200,000 customers, but in few ways.
type situation struct {
	kind                        rules.EntityKind
	before, after               string // profiles
	accountBefore, accountAfter string
	changesAccount              bool
}

func (c *change) describeCustomer(name rules.EntityName) {
	was, is := standingOf(c.before, name), standingOf(c.after, name)
	if was.Profile == is.Profile && was.Account == is.Account {
		return
	}
	key := situation{name.Kind, was.Profile, is.Profile, was.account.Profile, is.account.Profile, was.Account != is.Account}
	found, known := c.compared[key]
	if !known {
		found = c.compareCustomer(name, was, is)
		c.compared[key] = found
	}
	about := c.subjectOf(name, was.Secret || is.Secret)
	c.add(about, found)
	if was.Name == "" {
		c.checkNewEntry(about, is)
	}
	switch {
	case name.Kind == rules.AccountEntity && is.Name == "":
		c.accounts.deleted = append(c.accounts.deleted, name.Name)
	case is.Account != "" && is.Account != was.Account && is.account.Name == "":
		c.accounts.missing = append(c.accounts.missing, reference{about, is.Account})
	}
}

func (c *change) compareCustomer(name rules.EntityName, was, is standing) (found findings) {
	who := caller{key: name.Name}
	loses := "loses"
	if name.Kind == rules.AccountEntity {
		who = caller{key: unlisted, account: name.Name}
		loses = "its keys lose"
	}
	before := c.prober.limitsOf(c.before, who)
	after := c.prober.limitsOf(c.after, who)
	quotas := compareQuotas(before, after)
	for _, rule := range quotas.lost {
		found.warnings = append(found.warnings, fmt.Sprintf("%s the quota %q%s", loses, rule, causeOfLoss(was, is)))
	}
	found.warnings = append(found.warnings, c.skippedQuotas(is, after, quotas.lost)...)
	found.warnings = append(found.warnings, overrideWarnings(was, is)...)
	found.warnings = append(found.warnings, c.overridesBelowNewTier(who, was, is, after)...)

	for _, r := range quotas.replaced {
		found.effects = append(found.effects, r.String()+", and the usage so far does not carry over")
	}
	later := func(rule string) ending { return c.prober.endingOf(c.after, who, is, rule) }
	found.effects = append(found.effects, describeLimits(before, after, quotas.added, later)...)
	earlier := func(rule string) ending { return c.prober.endingOf(c.before, who, was, rule) }
	found.effects = append(found.effects, describeEndings(before, after, earlier, later)...)
	return found
}

// causeOfLoss returns the end of a warning about a lost quota.
func causeOfLoss(was, is standing) string {
	switch {
	case is.Name == "":
		return ", because the entry is deleted; that does not block any request"
	case was.Tier != "" && is.Tier == "":
		return fmt.Sprintf(", because the entry no longer has the tier %s; to change only some fields, use ringlimit rules set or PATCH", was.Tier)
	case was.Account != "" && is.Account == "":
		return ", because the entry no longer has an account; to change only some fields, use ringlimit rules set or PATCH"
	}
	return ""
}

// skippedQuotas warns of the quotas that a client seems to get from its own tier. They count by account, so only the
// tier of its account could provide them.
func (c *change) skippedQuotas(is standing, actual limits, lost []string) (texts []string) {
	if is.Tier == "" || is.Account == "" || is.account.Tier != "" {
		return nil
	}
	expected := c.prober.limitsOf(c.after, caller{key: is.Name, tier: is.Tier})
	for _, w := range expected.quotas() {
		if actual.named(w.Rule.Name) == nil && !slices.Contains(lost, w.Rule.Name) {
			texts = append(texts, fmt.Sprintf("does not get the quota %q of the tier %s, which counts by account; put the tier on the account", w.Rule.Name, is.Tier))
		}
	}
	return texts
}
