package consequence

import (
	"fmt"
	"strings"

	"github.com/dustin/go-humanize/english"

	"github.com/ringlimit/ringlimit/rules"
)

// accountChecks collects the findings that need a visit to every client or account, so that one visit serves all.
type accountChecks struct {
	deleted []string
	missing []reference
}

// reference is an entry that names an account.
type reference struct {
	from    subject
	account string
}

// checkListEntry looks for a misspelled account in a new entry of blocked or exempt, and for an account that is
// given as a key.
func (c *change) checkListEntry(name rules.EntityName) {
	entry, exists := c.after.ListEntry(name)
	if !exists || entry.Account == "" && entry.Client == "" {
		return
	}
	if _, existed := c.before.ListEntry(name); existed {
		return
	}
	about := subject{name, entry.Secret}
	if entry.Account != "" && !c.hasAccount(entry.Account) && c.hasAccounts() {
		c.accounts.missing = append(c.accounts.missing, reference{about, entry.Account})
	}
	_, isKey := rules.CustomerOf(c.after, c.after.EntryOf(entry.Client))
	if !isKey && c.hasAccount(entry.Client) {
		c.warnings.add(about, "this is the name of an account, but the entry matches only a key with that name; to match the account's keys, name it as an account (--account)")
	}
}

func (c *change) hasAccount(name string) bool {
	_, exists := rules.CustomerOf(c.after, accountName(name))
	return exists
}

// hasAccounts reports whether any account has an entry. If none has, the requests name their accounts and tiers.
func (c *change) hasAccounts() bool {
	for range rules.Customers(c.after, rules.AccountEntity) {
		return true
	}
	return false
}

func (c *change) checkAccounts() {
	if len(c.accounts.deleted) > 0 {
		c.checkDeletedAccounts()
	}
	if len(c.accounts.missing) > 0 {
		c.checkMissingAccounts()
	}
}

func (c *change) checkDeletedAccounts() {
	keys := map[string]int{}
	for _, name := range c.accounts.deleted {
		keys[name] = 0
	}
	for client := range rules.Customers(c.after, rules.ClientEntity) {
		if _, deleted := keys[client.Account]; deleted {
			keys[client.Account]++
		}
	}
	for name, count := range keys {
		if count > 0 {
			c.warnings.add(subject{EntityName: accountName(name)}, "is deleted, but is still the account of "+english.Plural(count, "key", ""))
		}
	}
}

func (c *change) checkMissingAccounts() {
	similar := map[string]string{} // existing accounts, by their folded names
	for _, r := range c.accounts.missing {
		similar[fold(r.account)] = ""
	}
	for account := range rules.Customers(c.after, rules.AccountEntity) {
		folded := fold(account.Name)
		if other, wanted := similar[folded]; wanted && (other == "" || account.Name < other) {
			similar[folded] = account.Name
		}
	}
	for _, r := range c.accounts.missing {
		text := fmt.Sprintf("the account %q has no entry", clip(r.account))
		if other := similar[fold(r.account)]; other != "" {
			text += fmt.Sprintf("; did you mean %q?", clip(other))
		}
		c.warnings.add(r.from, text)
	}
}

// fold removes the differences between two names that people overlook.
func fold(name string) string { return strings.ToLower(strings.TrimSpace(name)) }
