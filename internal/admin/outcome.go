package admin

import (
	"encoding/json"
	"net/http"
	"time"

	"github.com/ringlimit/ringlimit/internal/advice/consequence"
	"github.com/ringlimit/ringlimit/internal/node"
	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/rulestore/rulebook"
)

// outcomeOf describes a change that has been made or tried. earlier has the rules before it. findUsed is for a raise.
func outcomeOf(n *node.Node, earlier *rules.Set, c Change, written rulebook.Written, findUsed func() consequence.UsedLimits) Outcome {
	name := rules.EntityName{Kind: c.Entity.Kind, Name: written.Name}
	o := Outcome{
		DryRun:       c.DryRun,
		Entity:       name.String(),
		Created:      written.Was == nil && written.Is != nil,
		Body:         written.Is,
		Confirmation: Confirmation(written.Confirmation),
	}
	if c.DryRun {
		o.Confirmation = Confirmation{}
	} else {
		o.ETag = written.ETag
	}
	set := n.Rules()
	if c.DryRun && name.Kind == rules.TierEntity { // compile it once for both descriptions
		set = withBody(set, name, written.Is)
	}
	if c.DryRun || c.Method == http.MethodPatch {
		for _, change := range changesOf(earlier, set, name, written) {
			o.Changes = append(o.Changes, change.String())
		}
	}
	switch {
	case name.Kind == rules.RaiseEntity:
		report := consequence.OfRaise(n.Rules(), c.Entity.Name, raiseIn(written.Was), raiseIn(written.Is), time.Now(), findUsed)
		o.Effects = report.Effects
		o.Warnings = report.Warnings
	case concernsCustomers(name, written):
		o.Effects, o.Warnings = consequencesOf(earlier, set, name, written)
	}
	var ban rules.ListEntry
	if name.Kind == rules.BlockedEntity && json.Unmarshal(written.Is, &ban) == nil {
		o.Warnings = append(o.Warnings, reachOf(n, ban).sentences()...)
	}
	return o
}

// concernsCustomers reports whether there can be anything to say about a write. Compiling a domain again, or
// removing a row from a long list, would be slow for nothing.
func concernsCustomers(name rules.EntityName, written rulebook.Written) bool {
	if name.Kind.IsList() {
		return written.Was == nil
	}
	return name.Kind == rules.TierEntity || name.Kind.IsCustomer()
}

// consequencesOf compares two sets that differ only in the written entity, so that it does not matter whether set has
// the write, or has the writes of other nodes too.
func consequencesOf(earlier, set *rules.Set, name rules.EntityName, written rulebook.Written) (effects, warnings []string) {
	if name.Kind != rules.TierEntity || differsElsewhere(earlier, set, name) { // otherwise it has the old tier compiled
		earlier = set
	}
	before, after := withBody(earlier.WithRaisesOf(set), name, written.Was), withBody(set, name, written.Is)
	report := consequence.Of(before, after, time.Now())
	return report.Effects, append(report.Warnings, after.WarningsAbout(name)...)
}

// differsElsewhere reports whether two sets differ in an entity other than the named one.
func differsElsewhere(a, b *rules.Set, name rules.EntityName) bool {
	for changed := range b.ChangedSince(a) {
		if changed != name {
			return true
		}
	}
	return false
}
