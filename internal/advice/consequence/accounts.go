package consequence

import (
	"fmt"
	"slices"
	"strings"

	"github.com/dustin/go-humanize/english"

	"github.com/ringlimit/ringlimit/internal/collections/each"
	"github.com/ringlimit/ringlimit/internal/rules"
)

// accountChecks collects the findings that need a visit to every client or account, so that one visit serves all.
type accountChecks struct {
	deleted []string
	missing []reference
	created []string // new accounts that may be misspellings
}

// reference is an entry that names an account.
type reference struct {
	from    subject
	account string
}

// checkListEntry looks for a misspelled account in a new entry of blocked or exempt, and for an account that is
// given as a key.
func (c *change) checkListEntry(name rules.EntityName) {
	entry, exists := c.after.Lists().Entry(name)
	if !exists || entry.Account == "" && entry.Client == "" {
		return
	}
	if _, existed := c.before.Lists().Entry(name); existed {
		return
	}
	about := c.subjectOf(name, entry.Secret)
	if entry.Account != "" && !c.hasAccount(entry.Account) && c.hasAccounts() {
		c.accounts.missing = append(c.accounts.missing, reference{about, entry.Account})
	}
	_, isKey := c.after.DescribeCustomer(c.after.EntryOf(entry.Client))
	if !isKey && c.hasAccount(entry.Client) {
		c.warnings.add(about, "this is the name of an account, but the entry matches only a key with that name; to match the account's keys, name it as an account (--account)")
	}
}

// checkNewEntry looks for a change that was meant for an existing account, but has created another entry.
func (c *change) checkNewEntry(about subject, is standing) {
	switch {
	case about.Kind == rules.ClientEntity && is.Account == "" && c.hasAccount(is.Name):
		c.warnings.add(about, "this is the name of an account, but the entry applies only to a key with that name; to change the account, name it as an account (--account)")
	case about.Kind == rules.AccountEntity && is.Tier == "" && c.accountsHadTiers():
		c.accounts.created = append(c.accounts.created, is.Name)
	}
}

// accountsHadTiers reports whether any account had a tier. If none had, it is normal for requests to name their tiers.
func (c *change) accountsHadTiers() bool {
	return slices.ContainsFunc(c.before.Tiers(), func(tier string) bool { return c.before.Accounts(tier) > 0 })
}

func (c *change) hasAccount(name string) bool {
	_, exists := c.after.DescribeCustomer(accountName(name))
	return exists
}

// hasAccounts reports whether any account has an entry. If none has, the requests name their accounts and tiers.
func (c *change) hasAccounts() bool {
	for range c.after.DescribeCustomers(rules.AccountEntity) {
		return true
	}
	return false
}

func (c *change) checkDeletedAccounts() {
	for _, name := range c.accounts.deleted {
		count := 0
		for range c.after.KeysOfAccount(name) {
			count++
		}
		if count > 0 {
			c.warnings.add(subject{EntityName: accountName(name)}, "is deleted, but is still the account of "+english.Plural(count, "key", ""))
		}
	}
}

func (c *change) checkMissingAccounts() {
	names := each.Map(c.accounts.missing, func(r reference) string { return r.account })
	similar := similarAccounts(c.after, names)
	for _, r := range c.accounts.missing {
		c.warnings.add(r.from, fmt.Sprintf("the account %q has no entry%s", clip(r.account), similar.hint(r.account)))
	}
}

func (c *change) checkCreatedAccounts() {
	similar := similarAccounts(c.before, c.accounts.created)
	for _, name := range c.accounts.created {
		c.warnings.add(subject{EntityName: accountName(name)}, "had no entry before, and has no tier"+similar.hint(name))
	}
}

// spellings has existing accounts by their folded names.
type spellings map[string]string

// similarAccounts finds the accounts whose names are easily mistaken for the given ones.
func similarAccounts(set *rules.Set, names []string) spellings {
	if len(names) == 0 { // saves the visit to every account
		return nil
	}
	similar := spellings{}
	for _, name := range names {
		similar[fold(name)] = ""
	}
	for account := range set.DescribeCustomers(rules.AccountEntity) {
		folded := fold(account.Name)
		if other, wanted := similar[folded]; wanted && (other == "" || account.Name < other) {
			similar[folded] = account.Name
		}
	}
	return similar
}

// hint returns the end of a sentence about a name that may be misspelled.
func (s spellings) hint(name string) string {
	if other := s[fold(name)]; other != "" {
		return fmt.Sprintf("; did you mean %q?", clip(other))
	}
	return ""
}

// fold removes the differences between two names that people overlook.
func fold(name string) string { return strings.ToLower(strings.TrimSpace(name)) }
