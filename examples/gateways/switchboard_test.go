package gateways

import (
	"io"
	"net"
	"sync"
	"testing"
)

// switchboard stands at three nodes' addresses, and passes connections on to a target that the test can change. A running
// gateway can thus be made to call the wrong port, or a node with other settings.
type switchboard struct {
	hosts [3]string

	mu      sync.Mutex
	target  func(port string) (address string)
	callers []net.Conn // of the current target
}

func newSwitchboard(t *testing.T, l *land) *switchboard {
	s := &switchboard{}
	disconnect := func() { s.to(func(string) string { return "" }) }
	disconnect()
	t.Cleanup(disconnect)
	for i := range s.hosts {
		s.hosts[i] = l.host(t)
		for _, port := range []string{httpPort, grpcPort, spoePort} {
			listener, err := net.Listen("tcp", net.JoinHostPort(s.hosts[i], port))
			if err != nil {
				t.Fatal(err)
			}
			t.Cleanup(func() { listener.Close() })
			go s.accept(listener, port)
		}
	}
	return s
}

// addresses returns the switchboard's addresses with a port.
func (s *switchboard) addresses(port string) (all []string) {
	for _, host := range s.hosts {
		all = append(all, net.JoinHostPort(host, port))
	}
	return all
}

// to changes the target, and closes the connections to the previous one.
func (s *switchboard) to(target func(port string) string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, caller := range s.callers {
		caller.Close()
	}
	s.target = target
	s.callers = nil
}

func (s *switchboard) accept(listener net.Listener, port string) {
	for {
		caller, err := listener.Accept()
		if err != nil {
			return
		}
		s.mu.Lock()
		s.callers = append(s.callers, caller)
		go pass(caller, s.target(port))
		s.mu.Unlock()
	}
}

// pass copies bytes in both directions until either side closes.
func pass(caller net.Conn, address string) {
	defer caller.Close()
	node, err := net.Dial("tcp", address)
	if err != nil {
		return
	}
	go func() {
		io.Copy(node, caller)
		node.Close()
	}()
	io.Copy(caller, node)
}
