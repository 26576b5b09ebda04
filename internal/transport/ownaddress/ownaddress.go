package envoy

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

	"github.com/ringlimit/ringlimit/internal/base/address"
)

// lookupTimeout is how long startup waits for the addresses of the other replicas.
const lookupTimeout = 2 * time.Second

// machine describes the networks that a replica is on.
type machine struct {
	addresses []netip.Addr // those that other machines may be able to reach
	lookup    func(ctx context.Context, network, host string) ([]netip.Addr, error)
	source    func(to netip.Addr) netip.Addr
}

func thisMachine() machine {
	m := machine{lookup: net.DefaultResolver.LookupNetIP, source: sourceAddress}
	all, _ := net.InterfaceAddrs() // without any, the advice is the same
	for _, a := range all {
		if network, ok := a.(*net.IPNet); ok && network.IP.IsGlobalUnicast() {
			ip, _ := netip.AddrFromSlice(network.IP)
			m.addresses = append(m.addresses, ip.Unmap())
		}
	}
	return m
}

// sourceAddress returns the address from which this machine reaches another, or the zero address if there is no
// route. Connecting a UDP socket sends nothing.
func sourceAddress(to netip.Addr) netip.Addr {
	conn, err := net.DialUDP("udp", nil, net.UDPAddrFromAddrPort(netip.AddrPortFrom(to, 7703)))
	if err != nil {
		return netip.Addr{}
	}
	defer func() { _ = conn.Close() }()
	return conn.LocalAddr().(*net.UDPAddr).AddrPort().Addr().Unmap()
}

// Evidence that the other replicas can reach an address. Each kind outweighs all those before it.
const (
	resolved = 1 << iota // a join name resolves to it; a container's own name may stand for any of its networks
	routed               // it routes to another join address
	listed               // it is a join address
)

// ownAddress chooses the address at which the replicas in join can reach this machine. It warns if it has to guess.
func (v *variables) ownAddress(m machine, join []string) (string, error) {
	switch len(m.addresses) {
	case 0:
		return "", errors.New("this machine has no address that other replicas can reach; set RINGLIMIT_ADVERTISE")
	case 1:
		return m.addresses[0].String(), nil
	}
	scores := m.scores(join)
	best := slices.MaxFunc(m.addresses, func(a, b netip.Addr) int { return cmp.Compare(scores[a], scores[b]) })
	tiesWithBest := func(a netip.Addr) bool { return a != best && a.Is4() == best.Is4() && scores[a] == scores[best] }
	if scores[best] == 0 || slices.ContainsFunc(m.addresses, tiesWithBest) {
		v.warnings = append(v.warnings, fmt.Sprintf("cannot tell which of the addresses %v the other replicas can reach; using %v; to choose another, set RINGLIMIT_ADVERTISE", m.addresses, best))
	}
	return best.String(), nil
}

func (m machine) scores(join []string) map[netip.Addr]int {
	scores := map[netip.Addr]int{}
	note := func(ip netip.Addr, ifOwn int) {
		if slices.Contains(m.addresses, ip) {
			scores[ip] |= ifOwn
		} else {
			scores[m.source(ip)] |= routed
		}
	}
	var names []string
	for _, entry := range join {
		if ip, ok := address.Parse(entry); ok {
			note(ip, listed)
		} else {
			names = append(names, entry)
		}
	}
	for _, ip := range m.resolve(names) {
		note(ip.Unmap(), resolved)
	}
	return scores
}

// resolve returns the addresses of names, which may have ports. A replica that has not started may have none.
func (m machine) resolve(names []string) []netip.Addr {
	ctx, cancel := context.WithTimeout(context.Background(), lookupTimeout)
	defer cancel()
	found := make([][]netip.Addr, len(names))
	var lookups sync.WaitGroup
	for i, name := range names {
		if host, _, err := net.SplitHostPort(name); err == nil {
			name = host
		}
		lookups.Go(func() { found[i], _ = m.lookup(ctx, "ip", name) })
	}
	lookups.Wait()
	return slices.Concat(found...)
}
