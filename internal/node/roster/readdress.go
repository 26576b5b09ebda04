package roster

import (
	"context"
	"net"
	"net/netip"

	"github.com/ringlimit/ringlimit/internal/transport/listen"
	"github.com/ringlimit/ringlimit/internal/transport/ownaddress"
	"github.com/ringlimit/ringlimit/membership"
)

// At a first deploy, a node has to choose among its machine's addresses before DNS lists anybody. If DNS then shows that
// the instances are on another of its networks, the node moves there. It is still alone, so nobody knows its old address.

// ownAddresses are the addresses at which a node listens, and at which others reach it.
type ownAddresses struct {
	chosen   netip.Addr   // the zero address if the configuration decides
	listener net.Listener // of the peer port

	peerBind, gossipBind string
	advertise            string // empty if the node is reached where it listens
	peer, http           string // as the node announces them
}

// at returns the addresses with another chosen address.
func (a ownAddresses) at(ip netip.Addr) ownAddresses {
	for _, address := range []*string{&a.peerBind, &a.gossipBind, &a.peer, &a.http} {
		host, port, _ := net.SplitHostPort(*address)
		if host == a.chosen.String() {
			*address = net.JoinHostPort(ip.String(), port)
		}
	}
	if a.advertise != "" {
		a.advertise = ip.String()
	}
	a.chosen = ip
	return a
}

// mayReaddress reports whether the node may still change its address.
func (r *Roster) mayReaddress() bool {
	return r.own.Load().chosen.IsValid() && len(r.Others()) == 0 && !r.cfg.Life.State().Leaving()
}

// betterAddress returns the address that the node should have instead of its own, if DNS lists these instances.
func (r *Roster) betterAddress(listed []string) (netip.Addr, bool) {
	if len(listed) == 0 || !r.mayReaddress() {
		return netip.Addr{}, false
	}
	current := r.own.Load().chosen
	better, err := r.cfg.Machine().Keep(current, ownaddress.Resolved(listed))
	return better, err == nil && better != current
}

// moveToAddress makes the node listen at another of its machine's addresses. Only followMembers calls it.
func (r *Roster) moveToAddress(ctx context.Context, ip netip.Addr) {
	old := r.own.Load()
	if ip == old.chosen || !r.mayReaddress() {
		return
	}
	moved := old.at(ip)
	if moved.peerBind != old.peerBind {
		listener, err := r.cfg.Listen("tcp", moved.peerBind)
		if err != nil {
			r.cfg.Logger.Error("cannot listen on the network that DNS lists; other instances may not reach this node", "error", err)
			final := *old
			final.chosen = netip.Addr{}
			r.own.Store(&final)
			return
		}
		moved.listener = listen.LogErrors(listener, r.cfg.Logger)
		r.cfg.Life.Background().Go(func() { r.serve(moved.listener) })
		_ = old.listener.Close() // nobody is connected
	}
	r.own.Store(&moved)
	r.cfg.Logger.Info("DNS lists the instances on another network, so this node changes its address", "from", old.chosen, "to", ip)
	g := r.replaceGossip(ctx, membership.View{})
	if g == nil {
		return
	}
	r.cfg.Life.Background().Go(func() {
		joining, cancel := context.WithTimeout(ctx, r.cfg.JoinTimeout)
		defer cancel()
		_ = g.Join(joining) // gossip keeps trying afterwards
	})
}
