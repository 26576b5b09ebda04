// Package ownaddress finds the IP address at which the nodes in a join list can reach this machine.
package ownaddress

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/ringlimit/ringlimit/internal/transport/address"
)

// A Machine describes the networks that a node is on.
type Machine struct {
	// Addresses are the machine's addresses that other machines may be able to reach, IPv4 first.
	Addresses []netip.Addr
	// Source returns the address from which the machine reaches another, or the zero address if there is no route.
	Source func(to netip.Addr) netip.Addr
}

// ThisMachine returns the machine that the process runs on.
func ThisMachine() Machine {
	var v4, v6 []netip.Addr
	all, _ := net.InterfaceAddrs() // Choose reports that there are none
	for _, a := range all {
		network, ok := a.(*net.IPNet)
		if !ok || !network.IP.IsGlobalUnicast() {
			continue
		}
		ip, _ := netip.AddrFromSlice(network.IP)
		if ip.Unmap().Is4() {
			v4 = append(v4, ip.Unmap())
		} else {
			v6 = append(v6, ip)
		}
	}
	return Machine{Addresses: append(v4, v6...), Source: sourceAddress}
}

// sourceAddress asks the kernel for the route. Connecting a UDP socket sends nothing.
func sourceAddress(to netip.Addr) netip.Addr {
	conn, err := net.DialUDP("udp", nil, net.UDPAddrFromAddrPort(netip.AddrPortFrom(to, 7703)))
	if err != nil {
		return netip.Addr{}
	}
	defer func() { _ = conn.Close() }()
	return conn.LocalAddr().(*net.UDPAddr).AddrPort().Addr().Unmap()
}

// Peers are the IP addresses that a join list stands for. They may include this machine's own addresses.
type Peers struct {
	Listed   []netip.Addr // written in the list
	Resolved []netip.Addr // found for the names in the list
}

// lookupTimeout is how long a start waits for the names in a join list.
const lookupTimeout = 2 * time.Second

// ownHostName is what Debian resolves a machine's own name to. It says nothing about the network of the other nodes.
var ownHostName = netip.MustParseAddr("127.0.1.1")

// Resolve returns the addresses in a join list, whose entries may have ports. It skips a name that does not resolve,
// which is normal before the first node of a service is ready. If lookup is nil, Resolve uses DNS.
func Resolve(ctx context.Context, join []string, lookup func(ctx context.Context, host string) ([]string, error)) Peers {
	if lookup == nil {
		lookup = net.DefaultResolver.LookupHost
	}
	ctx, cancel := context.WithTimeout(ctx, lookupTimeout)
	defer cancel()
	var peers Peers
	answers := make([][]string, len(join))
	var lookups sync.WaitGroup
	for i, entry := range join {
		if ip, ok := address.Parse(entry); ok {
			peers.Listed = append(peers.Listed, ip)
			continue
		}
		if host, _, err := net.SplitHostPort(entry); err == nil {
			entry = host
		}
		lookups.Go(func() { answers[i], _ = lookup(ctx, entry) })
	}
	lookups.Wait()
	peers.Resolved = Resolved(slices.Concat(answers...)).Resolved
	return peers
}

// Resolved returns the peers in an answer of DNS.
func Resolved(answer []string) (peers Peers) {
	for _, text := range answer {
		if ip, ok := address.Parse(text); ok && ip != ownHostName {
			peers.Resolved = append(peers.Resolved, ip)
		}
	}
	return peers
}

// OnLoopback reports whether there are addresses, and all of them are loopback addresses.
func (p Peers) OnLoopback() bool {
	all := slices.Concat(p.Listed, p.Resolved)
	isRemote := func(ip netip.Addr) bool { return !ip.IsLoopback() }
	return len(all) > 0 && !slices.ContainsFunc(all, isRemote)
}

// ErrNoAddress means that the machine is on no network.
var ErrNoAddress = errors.New("this machine has no address that other nodes can reach")

// An AmbiguousError means that the machine is on several networks, and the peers may be on any of them.
type AmbiguousError struct {
	// Candidates are the addresses that fit equally well. There are at least two.
	Candidates []netip.Addr
}

func (e *AmbiguousError) Error() string {
	return fmt.Sprintf("cannot tell which of the addresses %v the other nodes can reach", e.Candidates)
}

// Choose returns the address at which the peers can reach the machine. If an IPv4 and an IPv6 address fit equally well,
// it returns the IPv4 address. The error is [ErrNoAddress] or an [*AmbiguousError].
func (m Machine) Choose(peers Peers) (netip.Addr, error) {
	if len(m.Addresses) == 0 {
		return netip.Addr{}, ErrNoAddress
	}
	scores := m.scores(peers)
	best := slices.MaxFunc(m.Addresses, func(a, b netip.Addr) int { return cmp.Compare(scores[a], scores[b]) })
	var candidates []netip.Addr
	for _, a := range m.Addresses {
		if a.Is4() == best.Is4() && scores[a] == scores[best] && !slices.Contains(candidates, a) {
			candidates = append(candidates, a)
		}
	}
	if len(candidates) > 1 {
		return netip.Addr{}, &AmbiguousError{candidates}
	}
	return best, nil
}

// Keep is like Choose for a node that has an address already. That address stays, unless the peers speak for another.
func (m Machine) Keep(current netip.Addr, peers Peers) (netip.Addr, error) {
	best, err := m.Choose(peers)
	if ambiguous, ok := errors.AsType[*AmbiguousError](err); ok {
		best, err = ambiguous.Candidates[0], nil
	}
	if scores := m.scores(peers); err != nil || scores[best] <= scores[current] {
		return current, err
	}
	return best, nil
}

// Evidence that the peers can reach an address. Each kind outweighs all those before it.
const (
	resolved = 1 << iota // a join name resolves to it; a container's own name may stand for any of its networks
	routed               // it routes to another join address
	listed               // it is a join address
)

func (m Machine) scores(peers Peers) map[netip.Addr]int {
	scores := map[netip.Addr]int{}
	note := func(ips []netip.Addr, ifOwn int) {
		for _, ip := range ips {
			if slices.Contains(m.Addresses, ip) {
				scores[ip] |= ifOwn
			} else {
				scores[m.Source(ip)] |= routed
			}
		}
	}
	note(peers.Listed, listed)
	note(peers.Resolved, resolved)
	return scores
}
