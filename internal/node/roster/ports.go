package roster

import (
	"context"
	"errors"
	"net"

	"github.com/ringlimit/ringlimit/internal/transport/listen"
)

// OpenPeerPort listens on the peer port, unless the node has no ports.
func (r *Roster) OpenPeerPort() error {
	if r.cfg.NoPorts {
		return nil
	}
	l, err := r.cfg.Listen("tcp", r.cfg.Peer)
	if err != nil {
		return err
	}
	r.peer = listen.LogErrors(l, r.cfg.Logger)
	r.cfg.Life.OnStop(func(context.Context) { r.peer.Close() }) // the server has closed it, unless it never served
	r.own.Store(&ownAddresses{
		chosen: r.cfg.Chosen, listener: r.peer, peerBind: WithPortOf(r.cfg.Peer, l.Addr().String()), gossipBind: r.cfg.Gossip,
		advertise: r.cfg.Advertise, peer: r.advertised(l.Addr()), http: r.cfg.HTTP,
	})
	return nil
}

// advertised is how others reach what this node has bound to.
func (r *Roster) advertised(bound net.Addr) string {
	_, port, err := net.SplitHostPort(bound.String())
	if err != nil || r.cfg.Advertise == "" {
		return bound.String()
	}
	return net.JoinHostPort(r.cfg.Advertise, port)
}

// WithPortOf returns the host of one address with the port of another.
func WithPortOf(address, other string) string {
	host, _, _ := net.SplitHostPort(address)
	_, port, _ := net.SplitHostPort(other)
	return net.JoinHostPort(host, port)
}

// ServePeers answers other nodes on the peer port, until the server stops or the node changes its address.
func (r *Roster) ServePeers() { r.serve(r.peer) }

// serve serves a listener, which is nil for a node without ports.
func (r *Roster) serve(listener net.Listener) {
	if listener == nil {
		return
	}
	if err := r.parts.Server.Serve(listener); err != nil && !errors.Is(err, net.ErrClosed) {
		r.cfg.Logger.Error("the peer listener stopped", "error", err)
	}
}
