package roster

import (
	"context"
	"errors"
	"net/netip"
	"slices"
	"time"

	"github.com/ringlimit/ringlimit/internal/node/discovery"
	"github.com/ringlimit/ringlimit/internal/transport/ownaddress"
)

var errReaddressing = errors.New("this node is changing its own address")

// lookup resolves names for gossip.
//
// If the answer for the join name is probably stale, lookup adds the addresses in the name's SRV records. It asks for them
// only then, because they are cached too. If the answer calls for another own address, lookup withholds it, so that no node
// learns the old address meanwhile.
func (r *Roster) lookup(ctx context.Context, name string) ([]string, error) {
	found, err := r.cfg.Lookup(ctx, name)
	if name != r.cfg.JoinName {
		return found, err
	}
	if r.cfg.Elastic && r.isStale(found) {
		fresh := r.lookupSRV(ctx, name)
		if len(fresh) > 0 {
			found, err = slices.Concat(found, fresh), nil
		}
	}
	if better, ok := r.betterAddress(found); ok {
		select {
		case r.readdress <- better:
		default: // the node is about to move anyway
		}
		return nil, errReaddressing
	}
	return found, err
}

// srvPrefixes lead to the SRV records of a headless Service: those of all its ports, and those of each port that the
// manual's Service names. Name servers cache each answer separately.
var srvPrefixes = [...]string{"", "_tcp-gossip._tcp.", "_tcp-peer._tcp."}

// lookupSRV returns the addresses in the name's SRV records. If an answer lacks this node, a previous deploy has probably
// left it in the cache, so lookupSRV also asks for the records under the next name.
func (r *Roster) lookupSRV(ctx context.Context, name string) (addresses []string) {
	for _, prefix := range srvPrefixes {
		answer := r.cfg.LookupSRV(ctx, prefix+name)
		addresses = append(addresses, answer...)
		if len(answer) == 0 || r.isListedIn(answer) {
			break
		}
	}
	slices.Sort(addresses)
	return slices.Compact(addresses)
}

func (r *Roster) isListedIn(answer []string) bool {
	self, _ := netip.ParseAddrPort(r.gossip.Load().Addr()) // a node of an elastic cluster has ports
	return slices.Contains(ownaddress.Resolved(answer).Resolved, self.Addr())
}

// isStale reports whether an answer for the join name has neither listed this node nor led it to another.
func (r *Roster) isStale(answer []string) bool {
	onlySecondProcesses := len(r.Others()) > 0 && len(r.OtherInstances()) == 0
	switch search := r.gossip.Load().Search(); {
	case search.Found && !onlySecondProcesses || r.isListedIn(answer):
		r.doubtsDNS.Store(false)
	case search.Complete:
		r.doubtsDNS.Store(true) // it stays so while the added addresses are tried
	}
	return r.doubtsDNS.Load()
}

// Sight returns what the node knows about the instances that DNS lists.
func (r *Roster) Sight() *discovery.Sight {
	g := r.gossip.Load()
	sight := &discovery.Sight{Name: r.cfg.JoinName, Search: g.Search(), Forwarder: !r.self.Owner}
	sight.Self, _ = netip.ParseAddrPort(g.Addr()) // a node of an elastic cluster has ports
	others := r.OtherInstances()
	if !r.self.Owner {
		others = r.Others()
	}
	for _, m := range others {
		sight.Members = append(sight.Members, m.Gossip)
	}
	return sight
}

// ObserveDiscovery records the current sight, and returns the problem that the node has now.
func (r *Roster) ObserveDiscovery(now time.Time) discovery.Problem {
	return r.discovery.Observe(now, r.Sight())
}
