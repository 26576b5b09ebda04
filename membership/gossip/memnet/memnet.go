// Package memnet is a part of the test harness that provides a network in memory. Many gossiping nodes run in one
// synctest bubble, with broken links and paused hosts. Packets are buffered, and dropped when nobody reads them,
// like UDP. Streams are pipes. No method holds a mutex for long, so that the bubble's clock can advance.
//
// This package carries no promise of compatibility.
package memnet

import (
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"sync"
	"syscall"
	"time"

	"github.com/hashicorp/memberlist"
)

// Network connects the hosts that listen on it.
type Network struct {
	mu     sync.Mutex
	hosts  map[string]*Host
	vacant map[string]bool
	cut    func(from, to string) bool
}

// New returns a network without hosts.
func New() *Network {
	return &Network{hosts: map[string]*Host{}, vacant: map[string]bool{}, cut: func(string, string) bool { return false }}
}

// Listen adds a host at an ip:port. The host is a memberlist.Transport.
func (n *Network) Listen(addr string) (*Host, error) {
	ap, err := netip.ParseAddrPort(addr)
	if err != nil {
		return nil, fmt.Errorf("memnet: %w", err)
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.hosts[addr] != nil {
		return nil, fmt.Errorf("memnet: listen %s: address already in use", addr)
	}
	h := &Host{
		net: n, addr: ap,
		incoming: make(chan *memberlist.Packet, queueSize), packets: make(chan *memberlist.Packet),
		streams: make(chan net.Conn, queueSize), done: make(chan struct{}), running: closed(),
	}
	n.hosts[addr] = h
	h.delivering.Go(h.deliver)
	return h, nil
}

// Cut drops packets and refuses new streams for which f returns true, in that direction only.
// nil repairs the network.
func (n *Network) Cut(f func(from, to string) bool) {
	if f == nil {
		f = func(string, string) bool { return false }
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	n.cut = f
}

// Vacate makes an address one where a machine answers, but no process listens: it refuses
// streams, until somebody listens there. Other addresses without a host are silent.
func (n *Network) Vacate(addr string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.vacant[addr] = true
}

// Send sends a packet. from need not be a host of the network.
func (n *Network) Send(from, to string, b []byte) {
	h := n.route(from, to)
	if h == nil {
		return
	}
	p := &memberlist.Packet{Buf: append([]byte(nil), b...), From: address(from), Timestamp: time.Now()}
	select {
	case h.incoming <- p: // like a full socket buffer
	default: // a full socket buffer
	}
}

// Dial opens a stream. from need not be a host of the network.
func (n *Network) Dial(from, to string, timeout time.Duration) (net.Conn, error) {
	h := n.route(from, to)
	if h == nil && n.refuses(from, to) {
		return nil, fmt.Errorf("dial %s: connection refused", to)
	}
	if h == nil || h.paused() {
		time.Sleep(timeout)
		return nil, fmt.Errorf("dial %s: i/o timeout", to)
	}
	near, far := net.Pipe()
	// A pipe has no buffer. Without a deadline, a write would wait for a reader for ever, where a
	// kernel would accept it.
	if err := near.SetDeadline(time.Now().Add(timeout)); err != nil {
		return nil, err
	}
	select {
	case h.streams <- stream{far, anyPort(from)}:
		return stream{near, to}, nil
	default:
		return nil, fmt.Errorf("dial %s: connection refused", to)
	}
}

func (n *Network) route(from, to string) *Host {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.cut(from, to) {
		return nil
	}
	return n.hosts[to]
}

func (n *Network) refuses(from, to string) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.vacant[to] && !n.cut(from, to)
}

func (n *Network) remove(h *Host) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.hosts[h.addr.String()] == h {
		delete(n.hosts, h.addr.String())
	}
}

// stream is an end of a pipe that has the address of the other one, and fails as a socket does.
type stream struct {
	net.Conn
	remote string
}

func (s stream) RemoteAddr() net.Addr { return address(s.remote) }

func (s stream) Write(b []byte) (int, error) {
	n, err := s.Conn.Write(b)
	if errors.Is(err, io.ErrClosedPipe) {
		err = syscall.EPIPE
	}
	return n, err
}

// SetDeadline succeeds also when the other end is closed.
func (s stream) SetDeadline(t time.Time) error {
	_ = s.Conn.SetDeadline(t)
	return nil
}

// anyPort returns the address from which a host dials: not the port on which it listens.
func anyPort(addr string) string {
	host, _, _ := net.SplitHostPort(addr)
	return net.JoinHostPort(host, "49152")
}

// address is an ip:port as a net.Addr.
type address string

func (address) Network() string  { return "mem" }
func (a address) String() string { return string(a) }

func closed() chan struct{} {
	ch := make(chan struct{})
	close(ch)
	return ch
}
