package node

import (
	"slices"

	"github.com/ringlimit/ringlimit/internal/counter"
	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/rules/renames"
	"github.com/ringlimit/ringlimit/internal/rulestore/live"
	"github.com/ringlimit/ringlimit/internal/upgrade"
	"github.com/ringlimit/ringlimit/membership"
	"github.com/ringlimit/ringlimit/membership/level"
	"github.com/ringlimit/ringlimit/owner"
)

// This node renames the counters of 0.8.0 when it reads them. Nodes of 0.9.0 go on counting under the old names until
// they have converted their cluster. docs/internals/keys.md explains how the two releases meet.

// renamer returns what gives stored counters their current names. Their old names do not say whether a key is a credential.
func (n *Node) renamer(mayBeCredentials bool) func(*owner.Entry) bool {
	r := &upgrade.Renamer{Renames: func() renames.Renames { return n.Rules().Renames() }, Spelling: counter.Readable, IsPublic: n.hiding.IsPublic}
	if mayBeCredentials && n.cfg.Names != rules.HashedNames {
		r.Spelling = counter.Hidden
	}
	return func(e *owner.Entry) bool {
		name, renamed := r.Rename(e.Name, e.Rule)
		if renamed {
			e.Name = name
			e.Line, e.Branching = 0, nil // the counter with the new name may have the same requests in other lines
		}
		return renamed
	}
}

// convertsLive reports whether a member is an owner that converts a running cluster, as 0.9.0 does.
func convertsLive(m membership.Member) bool {
	return m.Owner && !level.Has(m.Level, level.RenamesOnLoad)
}

// namesLackUsage reports whether an owner may have usage under old names only. This node must then send no check to an owner.
func (n *Node) namesLackUsage() bool {
	return n.rules.Store().HasOldNames() && slices.ContainsFunc(n.others(), convertsLive)
}

// awaitsConversion reports whether such an owner serves or drains. This node must then own no counters. It must not wait any
// sooner, because the others may be waiting for this node to begin the cluster.
func (n *Node) awaitsConversion() bool {
	serves := func(m membership.Member) bool { return convertsLive(m) && m.State != membership.Joining }
	return n.rules.Store().HasOldNames() && slices.ContainsFunc(n.others(), serves)
}

// recordCounterNames tells the members of 0.9.0, including those that join later, under which names they must count.
func (n *Node) recordCounterNames(names live.CounterNames) {
	if err := n.rules.Store().RecordCounterNames(names); err != nil {
		n.cfg.Logger.Warn("cannot record that the counters have been renamed", "error", err)
	}
}
