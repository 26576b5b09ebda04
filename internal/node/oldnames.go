package node

import (
	"slices"

	"github.com/ringlimit/ringlimit/internal/base/countername"
	"github.com/ringlimit/ringlimit/internal/oldnames"
	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/rules/live"
	"github.com/ringlimit/ringlimit/membership"
	"github.com/ringlimit/ringlimit/membership/level"
)

// This node renames the counters of 0.8.0 when it reads them. Nodes of 0.9.0 go on counting under the old names until
// they have converted their cluster. docs/internals/keys.md explains how the two releases meet.

// renamer returns what gives stored counters their current names.
func (n *Node) renamer() *oldnames.Renamer {
	r := &oldnames.Renamer{Rules: n.Rules, Spelling: countername.Readable, IsPublic: n.hiding.IsPublic}
	if n.cfg.hidesConfiguredKeys() && n.cfg.Names != rules.HashedNames {
		r.Spelling = countername.Hidden
	}
	return r
}

// awaitsConversion reports whether a member counts under old names. This node must then neither own counters nor send
// checks to their owners, because the current names lack that member's usage.
func (n *Node) awaitsConversion() bool {
	convertsLive := func(m membership.Member) bool { return !level.Has(m.Level, level.RenamesOnLoad) }
	return n.rules.Store().HasOldNames() && slices.ContainsFunc(n.others(), convertsLive)
}

// recordCounterNames tells the members of 0.9.0, including those that join later, under which names they must count.
func (n *Node) recordCounterNames(names live.CounterNames) {
	if err := n.rules.Store().RecordCounterNames(names); err != nil {
		n.cfg.Logger.Warn("cannot record that the counters have been renamed", "error", err)
	}
}
