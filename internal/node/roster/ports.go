package roster

import (
	"context"
	"errors"
	"net"

	"github.com/ringlimit/ringlimit/internal/transport/listen"
)

// OpenPeerPort listens on the peer port, unless the node has no ports.
func (r *Roster) OpenPeerPort() error {
	if r.cfg.Ports == nil {
		return nil
	}
	l, err := r.cfg.Ports.Listen("tcp", r.cfg.Ports.Peer)
	if err != nil {
		return err
	}
	r.peer = listen.LogErrors(l, r.cfg.Logger)
	r.cfg.Life.OnStop(func(context.Context) { r.peer.Close() }) // the server has closed it, unless it never served
	r.own.Store(&ownAddresses{
		chosen: r.cfg.Ports.Chosen, listener: r.peer, peerBind: WithPortOf(r.cfg.Ports.Peer, l.Addr().String()), gossipBind: r.cfg.Ports.Gossip,
		advertise: r.cfg.Ports.Advertise, peer: r.cfg.Ports.advertised(l.Addr()), http: r.cfg.Ports.HTTP,
	})
	return nil
}

// advertised is how others reach what this node has bound to.
func (p *Ports) advertised(bound net.Addr) string {
	_, port, err := net.SplitHostPort(bound.String())
	if err != nil || p.Advertise == "" {
		return bound.String()
	}
	return net.JoinHostPort(p.Advertise, port)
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
