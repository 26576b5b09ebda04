package node

import (
	"github.com/ringlimit/ringlimit/internal/node/roster"
	"github.com/ringlimit/ringlimit/membership/bootstrap"
)

func newRoster(n *Node) *roster.Roster {
	c := &n.cfg
	return roster.New(roster.Config{
		NoPorts: c.NoPorts, Peer: c.Peer, Gossip: c.Gossip, Advertise: c.Advertise, HTTP: c.HTTP,
		Chosen: c.chosen, Machine: c.machine, Listen: c.Listen, TuneGossip: c.TuneGossip,
		Join: c.Join, JoinTimeout: c.JoinTimeout, JoinName: c.joinName(), Elastic: c.elastic(), FirstProcess: c.firstProcess,
		Lookup: c.Lookup, LookupSRV: c.lookupSRV,

		Cluster:          c.Cluster,
		Secrets:          c.Secrets,
		PeerCertificates: c.PeerCertificates,
		Life:             n.life,
		Now:              n.clock.Now,
		Logger:           c.Logger,
	})
}

// rosterParts returns the parts of an assembled node that its roster keeps informed.
func rosterParts(n *Node) roster.Parts {
	return roster.Parts{
		Driver:     n.driver,
		Pool:       n.pool,
		Server:     n.server,
		Rules:      n.rules.Summary,
		List:       n.listForGossip,
		Seed:       func() uint64 { return uint64(n.seed.Load()) },
		HasServed:  n.joiner.HasServed,
		Yields:     n.joiner.Yields,
		BeforeView: n.cluster.NoticeMerges,
		AfterView:  n.membersChanged,
		AfterMissing: func() {
			n.sharers.Update()
			n.files.Review()
		},
	}
}

// listForGossip has no members for a node that knows no others. The list then names only processes that have run on the same data
// directory. Their counters are there, and a dial to an address that does not answer would delay the start.
func (n *Node) listForGossip() *bootstrap.List {
	list := n.files.List()
	if n.cfg.knowsNoOthers() {
		return &bootstrap.List{Count: list.Count}
	}
	return list
}
