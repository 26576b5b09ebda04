package rules

import (
	"iter"
	"strings"
	"time"

	"github.com/ringlimit/ringlimit/internal/customer"
	"github.com/ringlimit/ringlimit/internal/rules/schema"
	"github.com/ringlimit/ringlimit/limit"
)

// Customer describes the entry of a client or an account.
type Customer struct {
	Name    string
	Tier    string // empty if the entry names no tier
	Account string // the account that a client belongs to, or ""
	// BillingDay is the day on which the customer's months start. It is 0 for calendar months.
	BillingDay int
	Secret     bool // the entry has secret: true, so Name must not be shown
	// Profile is equal for entries that differ only in their names and in the names of their accounts.
	Profile string

	terms *terms
}

// CustomerOverride describes one override of a [Customer].
type CustomerOverride struct {
	Rule  string
	Until time.Time // zero for a permanent override
	Limit *int64    // nil if the override keeps the rule's limit
	Text  string    // the fields that it changes, such as "limit 2000, burst 50"
}

// Customers yields the clients or the accounts of a Set, in no particular order.
func Customers(set *Set, kind EntityKind) iter.Seq[Customer] {
	return func(yield func(Customer) bool) {
		all := set.dir.customers(kind)
		for name, entry := range all.table.All() {
			if !yield(all.describe(name, &entry)) {
				return
			}
		}
	}
}

// CustomerOf returns the client or account with this name. It returns false if the Set has no such entry.
func CustomerOf(set *Set, name EntityName) (Customer, bool) {
	all := set.dir.customers(name.Kind)
	entry := all.table.Find(name.Name)
	if entry == nil || !name.Kind.IsCustomer() {
		return Customer{}, false
	}
	return all.describe(name.Name, entry), true
}

// ClientEntryOf returns the name of the client's entry that applies to a request, or "" if there is none.
func ClientEntryOf(set *Set, req *limit.Request) string {
	return set.dir.clientEntry(req, set.dir.keys.Namer.HashedName(req, new(customer.KeyNames)))
}

func (c *customers) describe(name string, entry *customerEntry) Customer {
	described := Customer{Name: name, Tier: entry.Tier, Account: entry.Account, Secret: entry.Rules.secret, Profile: entry.Key}
	if described.Profile == "" {
		described.Profile = string(entry.Rules.template)
	}
	if entry.Rules.hasTerms {
		described.terms = entry.Rules.terms.at(c.passed)
		described.BillingDay = int(described.terms.billingDay)
	}
	return described
}

// Overrides returns the overrides that have not ended (see [Set.At]), sorted by rule. A rule's temporary override
// comes before its permanent override.
func (c Customer) Overrides() []CustomerOverride {
	if c.terms == nil {
		return nil
	}
	var all []CustomerOverride
	for o := range c.terms.activeOverrides {
		described := CustomerOverride{Rule: o.Name, Until: o.Until, Text: overrideText(o)}
		if o.Limit != nil {
			described.Limit = new(*o.Limit)
		}
		all = append(all, described)
	}
	return all
}

var overrideWords = strings.NewReplacer(`{`, "", `}`, "", `"`, "", `:`, " ", `,`, ", ")

// overrideText lists the fields that the override changes.
func overrideText(o *schema.Override) string {
	fields := o.OverrideJSON
	fields.Until = time.Time{}
	fields.Temporary = nil
	return overrideWords.Replace(string(schema.Encode(fields)))
}
