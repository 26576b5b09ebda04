package gossip

import (
	"context"
	"net/netip"
	"sync"
	"time"

	"github.com/ringlimit/ringlimit/internal/timing"
)

// lookups resolves the names in Config.Join in the background. A resolver may take many seconds, for
// example when its first name server is down, and that must not delay the other addresses.
type lookups struct {
	late chan struct{} // signals an answer that no round has waited for

	mu     sync.Mutex
	byHost map[string]*lookup
}

// lookup is the latest answer for a name. ips and err are both nil until there is one.
type lookup struct {
	ips     []netip.Addr
	err     error
	running bool
	overdue bool // a round has gone on without the running lookup
	unused  bool // no round has used the answer yet
}

func newLookups() *lookups {
	return &lookups{late: make(chan struct{}, 1), byHost: map[string]*lookup{}}
}

// start reports whether the caller should look a name up, and call finish afterwards.
func (l *lookups) start(host string) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.byHost[host] == nil {
		l.byHost[host] = new(lookup)
	}
	entry := l.byHost[host]
	if entry.running || entry.unused {
		return false
	}
	entry.running = true
	return true
}

func (l *lookups) finish(host string, ips []netip.Addr, err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.byHost[host].overdue {
		timing.Signal(l.late)
	}
	*l.byHost[host] = lookup{ips: ips, err: err, unused: true}
}

// use returns the latest answer for a name.
func (l *lookups) use(host string) ([]netip.Addr, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	entry := l.byHost[host]
	entry.unused, entry.overdue = false, entry.running
	return entry.ips, entry.err
}

// refreshNames looks up the hosts of the join addresses, and waits a moment for the answers.
func (g *Gossip) refreshNames(ctx context.Context) {
	done := make(chan struct{}, len(g.joinAddresses))
	running := 0
	for _, address := range g.joinAddresses {
		if !address.isName() || !g.lookups.start(address.host) {
			continue
		}
		running++
		g.spawn(func() {
			ips, err := resolve(g.ctx, g.cfg.Lookup, address.host)
			g.lookups.finish(address.host, ips, explainLookup(err))
			done <- struct{}{}
		})
	}
	patience := time.NewTimer(lookupPatience)
	defer patience.Stop()
	for range running {
		select {
		case <-done:
		case <-patience.C:
			return
		case <-ctx.Done():
			return
		}
	}
}

// resolveJoin returns what the join addresses stand for, as far as that is known.
func (g *Gossip) resolveJoin(ctx context.Context) targets {
	g.refreshNames(ctx)
	found := targets{unresolved: map[string]error{}}
	for i, address := range g.joinAddresses {
		ips, err := g.hostAddresses(address)
		if len(ips) == 0 {
			found.unresolved[address.text] = err
		}
		port := address.port
		if port == 0 {
			port = g.cfg.sharedPort()
		}
		for _, ip := range ips {
			if i >= g.listed {
				found.earlier = append(found.earlier, netip.AddrPortFrom(ip, port))
			} else {
				found.listed = append(found.listed, netip.AddrPortFrom(ip, port))
			}
		}
	}
	return found
}

func (g *Gossip) hostAddresses(address joinAddress) ([]netip.Addr, error) {
	if address.isName() {
		return g.lookups.use(address.host)
	}
	return []netip.Addr{netip.MustParseAddr(address.host).Unmap()}, nil
}

// isName reports whether the host has to be looked up.
func (a joinAddress) isName() bool {
	_, err := netip.ParseAddr(a.host)
	return err != nil
}
