package match

import (
	"iter"
	"strings"
	"time"

	"github.com/ringlimit/ringlimit/internal/rules/schema"
)

// Description describes the entry of a client or an account.
type Description struct {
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

// OverrideDescription describes one override of a [Description].
type OverrideDescription struct {
	Rule  string
	Until time.Time // zero for a permanent override
	Limit *int64    // nil if the override keeps the rule's limit
	Text  string    // the fields that it changes, such as "limit 2000, burst 50"
}

// DescribeCustomers yields the clients or the accounts of a Table, in no particular order.
func (s *Table) DescribeCustomers(kind schema.EntityKind) iter.Seq[Description] {
	return func(yield func(Description) bool) {
		all := s.dir.customers(kind)
		for name, entry := range all.table.All() {
			if !yield(all.describe(name, &entry)) {
				return
			}
		}
	}
}

// DescribeCustomer returns the client or account with this name. It returns false if the Table has no such entry.
func (s *Table) DescribeCustomer(name schema.EntityName) (Description, bool) {
	all := s.dir.customers(name.Kind)
	entry := all.table.Find(name.Name)
	if entry == nil || !name.Kind.IsCustomer() {
		return Description{}, false
	}
	return all.describe(name.Name, entry), true
}

func (c *customers) describe(name string, entry *customerEntry) Description {
	described := Description{Name: name, Tier: entry.Tier, Account: entry.Account, Secret: entry.Rules.secret, Profile: entry.Key}
	if described.Profile == "" {
		described.Profile = string(entry.Rules.template)
	}
	if entry.Rules.hasTerms {
		described.terms = entry.Rules.terms.at(c.passed)
		described.BillingDay = int(described.terms.billingDay)
	}
	return described
}

// Overrides returns the overrides that have not ended, sorted by rule. A rule's temporary override
// comes before its permanent override.
func (d Description) Overrides() []OverrideDescription {
	if d.terms == nil {
		return nil
	}
	var all []OverrideDescription
	for o := range d.terms.activeOverrides {
		described := OverrideDescription{Rule: o.Name, Until: o.Until, Text: overrideText(o)}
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
