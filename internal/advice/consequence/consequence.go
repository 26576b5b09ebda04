// Package consequence says what a change of the rules means for customers.
//
// It does not repeat the logic that chooses limits. Instead, it asks the rules before and after the change which
// limits a request of each affected customer gets, and compares the answers. It knows nothing about a tier that
// requests name by themselves, except when that tier changes.
package consequence

import (
	"time"

	"github.com/ringlimit/ringlimit/internal/rules"
)

// Report describes a change in sentences, such as `account/acme: loses the quota "monthly"`. Equal sentences about
// several entities are combined, and each list has at most 21 lines. No line contains a secret key.
type Report struct {
	// Effects are the consequences that the author probably wants, such as a higher limit.
	Effects []string
	// Warnings are the consequences that the author has probably overlooked.
	Warnings []string
	// Refusal says why a raise cannot take effect. It is empty if the raise should be made.
	Refusal string
}

// Of describes the change from one set of rules to another, made at the given time. If one set was derived from the
// other, the cost depends on the number of customers only when there is something to warn about.
func Of(before, after *rules.Set, now time.Time) Report {
	c := &change{before: before.At(now), after: after.At(now), compared: map[situation]findings{}, effects: sentences{}, warnings: sentences{}}
	c.prober = newProber(before, after)
	tiers := map[string]bool{}
	for name := range after.ChangedSince(before) {
		switch {
		case name.Kind == rules.TierEntity:
			tiers[name.Name] = true
		case name.Kind.IsCustomer():
			c.describeCustomer(name)
		case name.Kind.IsList():
			c.checkListEntry(name)
		}
	}
	c.describeTiers(tiers)
	c.checkDeletedAccounts()
	c.checkMissingAccounts()
	c.checkCreatedAccounts()
	return Report{Effects: c.effects.lines(), Warnings: c.warnings.lines()}
}

// change is the state of one call of Of.
type change struct {
	before, after *rules.Set
	prober        prober
	compared      map[situation]findings
	accounts      accountChecks

	effects, warnings sentences
}

// findings are the sentences about one entity, without its name.
type findings struct{ effects, warnings []string }

func (c *change) add(about subject, found findings) {
	for _, text := range found.effects {
		c.effects.add(about, text)
	}
	for _, text := range found.warnings {
		c.warnings.add(about, text)
	}
}
