package node

import (
	"context"
	"time"

	"github.com/ringlimit/ringlimit/internal/node/joining"
	"github.com/ringlimit/ringlimit/membership"
	"github.com/ringlimit/ringlimit/membership/bootstrap"
)

// pollEvery is how often a node looks whether it, or another node, has begun to serve.
const pollEvery = 50 * time.Millisecond

// newJoiner returns the joiner of a node whose pool and driver exist.
func newJoiner(n *Node) *joining.Joiner {
	c := &n.cfg
	return joining.New(joining.Config{
		Settings:   joining.Settings{NoPorts: c.NoPorts, Elastic: c.elastic(), Addresses: c.Join, Expect: c.Expect, SplitWait: c.SplitWait, Probe: c.Probe},
		Roster:     n.roster,
		Pool:       n.pool,
		Driver:     n.driver,
		Cluster:    n.cluster,
		Host:       joinHost{n},
		Background: &n.background,
		Logger:     c.Logger,
	})
}

// joinHost implements joining.Host.
type joinHost struct{ node *Node }

func (h joinHost) LoadDisk(ctx context.Context)         { h.node.loadDisk(ctx) }
func (h joinHost) List() *bootstrap.List                { return h.node.files.List() }
func (h joinHost) StayingMembers() []membership.Member  { return h.node.stayingMembers() }
func (h joinHost) FetchRules(ctx context.Context) error { return h.node.fetchRules(ctx) }
func (h joinHost) BeginsWithout(missing []string)       { h.node.losses.beginWithout(missing) }
func (h joinHost) ProgressChanged()                     { h.node.sharers.Update() }

func (h joinHost) SameDisk(others []bootstrap.Node) []membership.NodeID {
	return h.node.sameDisk(others)
}
