package node

import (
	"context"
	"fmt"

	"github.com/ringlimit/ringlimit/forward"
	"github.com/ringlimit/ringlimit/internal/node/merging"
	"github.com/ringlimit/ringlimit/internal/node/remember"
	"github.com/ringlimit/ringlimit/internal/node/roster"
	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/rulestore/live"
	"github.com/ringlimit/ringlimit/internal/rulestore/rulebook"
	"github.com/ringlimit/ringlimit/membership"
	"github.com/ringlimit/ringlimit/owner"
)

func openCluster(n *Node) (*merging.Cluster, error) {
	return merging.Open(merging.Config{
		DataDir:     n.cfg.DataDir,
		SecretBirth: n.roster.Birth(),
		HashesNames: n.cfg.Names != rules.PlainNames,
		Ring:        n.cfg.Ring,
		Now:         n.clock.Now,
		Logger:      n.cfg.Logger,
	})
}

// clusterParts returns the parts of an assembled node that move with it to another cluster.
func clusterParts(n *Node) merging.Parts {
	return merging.Parts{
		Roster:  knownMembers{n.roster, n.faults},
		Driver:  n.driver,
		Router:  n.router,
		Pool:    clusterPool{n},
		Records: clusterRecords{n.rules.Store(), n.rules},
		Hasher:  clusterHasher{n.Book, n.namer},
		Host:    clusterHost{n},
	}
}

func openFiles(n *Node) *remember.Files {
	return remember.Open(remember.Config{
		DataDir:   n.cfg.DataDir,
		Following: n.tenancy.follows.Load,
		Elastic:   n.cfg.elastic(),
		State:     n.life.State,
		Logger:    n.cfg.Logger,
	})
}

// fileParts returns the parts of an assembled node that know what it has to remember.
func fileParts(n *Node) remember.Parts {
	return remember.Parts{Roster: knownMembers{n.roster, n.faults}, Driver: n.driver, Birth: n.cluster.Birth}
}

// knownMembers implements merging.Roster and remember.Roster.
type knownMembers struct {
	*roster.Roster
	*roster.Faults
}

func (m knownMembers) Update(change func(*membership.Member)) error { return m.Gossip().Update(change) }

// clusterRecords implements merging.Records.
type clusterRecords struct {
	*live.Store
	*live.Rules
}

// clusterHasher implements merging.Hasher.
type clusterHasher struct {
	*rulebook.Book
	*rules.Namer
}

// clusterPool implements merging.Pool.
type clusterPool struct{ node *Node }

func (p clusterPool) Peer(id membership.NodeID) forward.Peer { return p.node.pool.Peer(id) }

func (p clusterPool) IsInPlace(ctx context.Context, m membership.Member, fingerprint uint64) bool {
	ctx, cancel := context.WithTimeout(ctx, reportTime)
	defer cancel()
	report, err := p.node.reportOf(ctx, m)
	return err == nil && report.Listing.InPlace && report.Health.Ring == fmt.Sprintf("%016x", fingerprint)
}

// clusterHost implements merging.Host.
type clusterHost struct{ node *Node }

func (h clusterHost) HasServed() bool                { return h.node.joiner.HasServed() }
func (h clusterHost) InPlace() bool                  { return h.node.inPlace() }
func (h clusterHost) RelocateHolds()                 { h.node.holds.Relocate() }
func (h clusterHost) ReloadDisk(ctx context.Context) { h.node.reloadDisk(ctx) }
func (h clusterHost) BirthChanged()                  { h.node.files.Review() }

func (h clusterHost) RehashShares(seed owner.Seed, since int64) {
	wasReset := func(id owner.ID) bool { return h.node.table.ResetSince(id, since) }
	h.node.fallback.Kept().Rehash(0, seed, wasReset)
}
