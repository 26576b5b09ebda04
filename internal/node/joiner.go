package node

import (
	"context"
	"sync"
	"time"

	"github.com/ringlimit/ringlimit/internal/node/joining"
	"github.com/ringlimit/ringlimit/internal/rulestore/live"
	"github.com/ringlimit/ringlimit/membership"
	"github.com/ringlimit/ringlimit/membership/bootstrap"
)

// pollEvery is how often a node checks whether it, or another node, has begun to serve.
const pollEvery = 50 * time.Millisecond

// newJoiner returns the joiner of a node whose pool and driver exist.
func newJoiner(n *Node) *joining.Joiner {
	c := &n.cfg
	return joining.New(joining.Config{
		Settings: joining.Settings{
			NoPorts: c.NoPorts, LacksSecret: c.lacksSecret, Elastic: c.elastic(), Listed: c.listedInDNS(),
			Addresses: c.Join, Expect: c.Expect, SplitWait: c.SplitWait, Probe: c.Probe,
		},
		Roster:     n.roster,
		Pool:       n.pool,
		Driver:     n.driver,
		Cluster:    n.cluster,
		Host:       joinHost{n, new(sync.Once)},
		Background: n.life.Background(),
		Logger:     c.Logger,
	})
}

// joinHost implements joining.Host.
type joinHost struct {
	node       *Node
	beginRules *sync.Once // a node that has withdrawn joins again
}

func (h joinHost) LoadDisk(ctx context.Context)        { h.node.loadDisk(ctx) }
func (h joinHost) List() *bootstrap.List               { return h.node.files.List() }
func (h joinHost) StayingMembers() []membership.Member { return h.node.stayingMembers() }
func (h joinHost) BeginsWithout(missing []string)      { h.node.gatherer.BeginsWithout(missing) }
func (h joinHost) AwaitsConversion() bool              { return h.node.awaitsConversion() }
func (h joinHost) AskForBothNames()                    { h.node.recordCounterNames(live.BothNames) }
func (h joinHost) ProgressChanged()                    { h.node.sharers.Update() }

func (h joinHost) FetchRules(ctx context.Context) error {
	n := h.node
	if err := n.rules.Recover(ctx); err != nil {
		return &ConfigError{"data-dir", err}
	}
	h.beginRules.Do(func() {
		n.rules.Begin(ctx)
		n.applyRulesAlone()
	})
	if n.awaitsConversion() {
		return joining.ErrUnconverted
	}
	if !n.namesLackUsage() {
		n.recordCounterNames(live.CurrentNames)
	}
	n.cluster.LearnBirth() // the record comes with the rules
	n.regions.Meet(ctx)
	return nil
}

func (h joinHost) SameDisk(others []bootstrap.Node) []membership.NodeID {
	return append(h.node.sameDisk(others), h.node.sameVolume(others)...)
}
