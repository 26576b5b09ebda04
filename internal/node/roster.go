package node

import (
	"github.com/ringlimit/ringlimit/internal/node/roster"
	"github.com/ringlimit/ringlimit/membership"
	"github.com/ringlimit/ringlimit/membership/bootstrap"
)

func newRoster(n *Node) *roster.Roster {
	c := &n.cfg
	var ports *roster.Ports
	if !c.NoPorts {
		ports = &roster.Ports{
			Peer: c.Peer, Gossip: c.Gossip, Advertise: c.Advertise, HTTP: c.HTTP,
			Chosen: c.chosen, Machine: c.machine, Listen: c.Listen, TuneGossip: c.TuneGossip,
		}
	}
	return roster.New(roster.Config{
		Ports: ports,
		Peers: roster.Peers{
			Join: c.Join, JoinTimeout: c.JoinTimeout, Name: c.joinName(), Elastic: c.elastic(), FirstProcess: c.firstProcess,
			Lookup: c.Lookup, LookupSRV: c.lookupSRV,
		},
		Cluster:          c.Cluster,
		Secrets:          c.Secrets,
		PeerCertificates: c.PeerCertificates,
		Life:             n.life,
		Background:       n.life.Background(),
		Logger:           c.Logger,
	})
}

// rosterParts returns the parts of an assembled node that its roster keeps informed.
func rosterParts(n *Node) roster.Parts {
	return roster.Parts{Driver: n.driver, Pool: n.pool, Server: n.server, Host: rosterHost{n}}
}

// rosterHost implements roster.Host.
type rosterHost struct{ node *Node }

func (h rosterHost) Rules() membership.RulesSummary { return h.node.RulesSummary() }
func (h rosterHost) Seed() uint64                   { return uint64(h.node.place.Load()) }
func (h rosterHost) HasServed() bool                { return h.node.joiner.HasServed() }
func (h rosterHost) Yields() bool                   { return h.node.joiner.Yields() }
func (h rosterHost) BeforeView(v membership.View)   { h.node.cluster.NoticeMerges(v) }
func (h rosterHost) AfterView(v membership.View)    { h.node.membersChanged(v) }

// List has no members for a node that knows no others. The list then names only processes that have run on the same data
// directory. Their counters are there, and a dial to an address that does not answer would delay the start.
func (h rosterHost) List() *bootstrap.List {
	list := h.node.files.List()
	if h.node.cfg.knowsNoOthers() {
		return &bootstrap.List{Count: list.Count}
	}
	return list
}
