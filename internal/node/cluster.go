package node

import (
	"context"
	"fmt"

	"github.com/ringlimit/ringlimit/internal/node/merging"
	"github.com/ringlimit/ringlimit/internal/node/remember"
	"github.com/ringlimit/ringlimit/internal/observe/watch"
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
		Roster:  n.roster,
		Driver:  n.driver,
		Router:  n.router,
		Pool:    n.pool,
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
	return remember.Parts{Roster: n.roster, Driver: n.driver, Birth: n.cluster.Birth}
}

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

func (h clusterHost) IsInPlace(ctx context.Context, m membership.Member, fingerprint uint64) bool {
	ctx, cancel := context.WithTimeout(ctx, watch.ReportTime)
	defer cancel()
	report, err := h.node.reportOf(ctx, m)
	return err == nil && report.Listing.InPlace && report.Health.Ring == fmt.Sprintf("%016x", fingerprint)
}
