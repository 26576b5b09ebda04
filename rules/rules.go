// Package rules describes the rules of a node. [Parse] reads a rule file, and [New] takes rules that are written in Go:
//
//	set, err := rules.New(
//		rules.Tier("default", rules.PerMinute("per-address", 100).CountBy("ip")),
//		rules.Tier("free", rules.PerMinute("per-user", 10)),
//		rules.Client("cust_42", "free"),
//	)
//
// Both return a [Set], to pass to a node as ringlimit.Config.Rules, or to ringlimittest.New.
// See docs/reference/rules.md for what the rules mean.
package rules

import (
	"errors"

	"github.com/ringlimit/ringlimit/internal/advice/diff"
	internal "github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/rules/schema"
	"github.com/ringlimit/ringlimit/internal/upgrade"
)

// Set is a compiled set of rules. It is immutable and safe for concurrent use. The zero Set has no rules.
type Set internal.Opaque

// Parse parses and compiles a rule file in YAML or JSON, or a configuration file for Envoy's rate limit service.
// The argument file is the name to use in messages. The error is an *[Error] that lists all problems, not just
// the first.
func Parse(file string, data []byte) (*Set, error) {
	set, err := internal.ParseToStore(file, data, upgrade.Measure)
	bad, ok := errors.AsType[*schema.Error](err)
	if !ok {
		return internal.Wrap[Set](set), err
	}
	public := &Error{More: bad.More}
	for _, p := range bad.Problems {
		public.Problems = append(public.Problems, Problem(p))
	}
	return nil, public
}

// Error lists everything that is wrong with a rule file, in the file's order.
type Error struct {
	Problems []Problem // at least one, at most 20
	More     int       // how many further problems are not listed; reading stops after 1,000
}

// Error returns each problem as "file:line:column: field: text", followed by its source line.
func (e *Error) Error() string {
	all := schema.Error{More: e.More}
	for _, p := range e.Problems {
		all.Problems = append(all.Problems, schema.Problem(p))
	}
	return all.Error()
}

// Problem is one mistake in a rule file.
type Problem struct {
	File   string
	Line   int    // starting at 1
	Column int    // in characters, starting at 1
	Field  string // path of the field, like tiers.free[0].limit; may be empty
	Text   string // what is wrong, and how to fix it
	Source string // the text of the line; may be empty
}

// Change is one difference between two Sets, as ringlimit.Node.ConfigureRules reports it.
type Change struct {
	Kind  string // "tier", "client", "account", "domain", "regions", "blocked" or "exempt"
	Name  string // of the tier, client and so on
	Rule  string // empty: the tier or client itself changed
	Field string // empty: the whole rule, tier or client was added or removed
	From  string // the old value as JSON; empty: added
	To    string // the new value as JSON; empty: removed
}

// String returns one line, like "tier/free: charges.limit: 100 -> 200".
func (c Change) String() string {
	entity := schema.EntityName{Kind: schema.EntityKind(c.Kind), Name: c.Name}
	return diff.Change{Entity: entity, Rule: c.Rule, Field: c.Field, From: c.From, To: c.To}.String()
}

// Names selects the name under which a client is counted if its key is a secret; see
// [limit.Request].Secret.
type Names uint8

// The values of [Names].
const (
	PlainNames  Names = iota // the key
	BothNames                // both, so that no client gets a fresh quota while a cluster switches between them
	HashedNames              // a hash of the key
)
