package admin

import (
	"slices"

	"github.com/ringlimit/ringlimit/internal/node"
	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/rules/match"
	"github.com/ringlimit/ringlimit/internal/status"
)

// staleTag is an entity tag that no entry has.
const staleTag = `"stale"`

// tagOverrides gives each override of a lookup the entity tag of its client or account.
func tagOverrides(found *status.Lookup, n *node.Node) {
	for i := range found.Overrides {
		found.Overrides[i].ETag = tagOfOverride(&found.Overrides[i], n)
	}
}

// tagOfOverride returns staleTag if the override has changed since it was looked up. The current tag would let the
// reader overwrite a change that they have not seen.
func tagOfOverride(seen *status.Override, n *node.Node) string {
	name := rules.EntityName{Kind: rules.ClientEntity, Name: seen.Of.Name}
	if seen.Of.Kind == status.AccountSubject {
		name.Kind = rules.AccountEntity
	}
	entry, _ := n.Entity(name) // first, so that the tag is not newer than the overrides below
	customer, _ := n.Rules().DescribeCustomer(name)
	isUnchanged := slices.ContainsFunc(customer.Overrides(), func(o match.OverrideDescription) bool {
		return o.Rule == seen.Rule && o.Text == seen.Text && o.Until.Equal(seen.Until)
	})
	if !isUnchanged {
		return staleTag
	}
	return entry.ETag
}
