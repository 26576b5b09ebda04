package roster

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/ringlimit/ringlimit/forward/peerrpc"
	"github.com/ringlimit/ringlimit/internal/status"
	"github.com/ringlimit/ringlimit/membership"
	"github.com/ringlimit/ringlimit/membership/gossip"
	"github.com/ringlimit/ringlimit/owner/driver"
)

// ErrPartitioned is found in the error of Serving if the node has joined its cluster, but cannot reach all of it.
var ErrPartitioned = errors.New("network fault")

// keepAddressesEvery is well below the minute after which the pool forgets an address.
const keepAddressesEvery = 20 * time.Second

// Faults tells the rest of the node about the split wait and broken links, which the driver detects.
type Faults struct {
	driver  *driver.Driver
	pool    *peerrpc.Pool
	gossip  func() *gossip.Gossip // returns nil while the node starts
	now     func() int64
	changed chan struct{} // signals that other members are missing
}

// Run keeps the addresses of the missing members until ctx ends. It calls onChange when other members are missing.
func (f *Faults) Run(ctx context.Context, onChange func()) {
	ticker := time.NewTicker(keepAddressesEvery)
	defer ticker.Stop()
	for {
		select {
		case <-f.changed:
			onChange()
		case <-ticker.C:
		case <-ctx.Done():
			return
		}
		f.pool.Keep(f.driver.Network().Missing())
	}
}

// WithUnseen adds the members that answer although gossip has dropped them.
func (f *Faults) WithUnseen(members []membership.Member) []membership.Member {
	unseen := f.driver.Network().Unseen
	if len(unseen) == 0 {
		return members
	}
	all := slices.Clone(members)
	for _, id := range unseen {
		m, known := f.pool.Member(id)
		if known && !hasMember(all, id) {
			all = append(all, m)
		}
	}
	return membership.NewView(all).Members
}

// WithMissing adds the unseen members, and the silent members of a split wait. Silent members may have taken over
// counters since they were last seen, so they count as serving.
func (f *Faults) WithMissing(members []membership.Member) membership.View {
	all := slices.Clone(f.WithUnseen(members))
	for _, id := range f.driver.Network().Wait.Silent {
		if !hasMember(all, id) {
			m, _ := f.pool.Member(id) // unknown if this node started during the wait
			m.ID, m.Owner, m.State = id, true, membership.Serving
			all = append(all, m)
		}
	}
	return membership.NewView(all)
}

// hasMember reports whether a member has the id.
func hasMember(members []membership.Member, id membership.NodeID) bool {
	return slices.ContainsFunc(members, func(m membership.Member) bool { return m.ID == id })
}

// Serving returns an error if a network fault keeps this node from serving in full.
func (f *Faults) Serving() error {
	network := f.driver.Network()
	switch {
	case network.Waits():
		return fmt.Errorf("%w: waiting up to %ds (split_wait) for the silent members %s; on_failure decides for their counters; if they are down, run ringlimit begin (or call Node.Begin)",
			ErrPartitioned, f.secondsLeft(network), JoinIDs(network.Wait.Silent))
	case network.Withdrawn:
		return withdrawnError(network)
	case network.Isolated:
		return fmt.Errorf("%w: this node has lost contact with the other nodes", ErrPartitioned)
	}
	return nil
}

// Ready returns an error if other nodes are known to answer checks better than this node. A node that reaches
// nobody stays ready, because all nodes may be in that position.
func (f *Faults) Ready() error {
	network := f.driver.Network()
	if network.Withdrawn && len(network.Relayed) > 0 {
		return withdrawnError(network)
	}
	return nil
}

func withdrawnError(network *driver.Network) error {
	broken := slices.Concat(network.Relayed, network.Unreachable)
	if len(broken) == 0 {
		return fmt.Errorf("%w: this node has withdrawn, and returns when its links have been stable for a while", ErrPartitioned)
	}
	return fmt.Errorf("%w: this node has withdrawn, because it has no working link to %s", ErrPartitioned, JoinIDs(broken))
}

// Status describes the faults for reports and metrics.
func (f *Faults) Status() status.Network {
	network := f.driver.Network()
	s := status.Network{
		WaitsFor:    idStrings(network.Wait.Silent),
		WaitSeconds: f.secondsLeft(network),
		Withdrawn:   network.Withdrawn,
		Relayed:     idStrings(network.Relayed),
		Unreachable: idStrings(network.Unreachable),
		NoGossip:    idStrings(network.NoGossip),
	}
	g := f.gossip()
	if g != nil {
		s.NoUDP = idStrings(g.BlockedUDP())
	}
	return s
}

// secondsLeft returns the rest of the split wait. It is 0 only if there is no wait.
func (f *Faults) secondsLeft(network *driver.Network) int {
	if !network.Waits() {
		return 0
	}
	left := time.Duration(network.Wait.Until - f.now()).Round(time.Second)
	return max(int(left.Seconds()), 1)
}

func idStrings(ids []membership.NodeID) (names []string) {
	for _, id := range ids {
		names = append(names, string(id))
	}
	return names
}

// JoinIDs lists IDs for a message.
func JoinIDs(ids []membership.NodeID) string { return strings.Join(idStrings(ids), ", ") }

// NewFaults returns the Faults of a node. Its driver must signal changed when other members are missing.
func (r *Roster) NewFaults(d *driver.Driver, pool *peerrpc.Pool, now func() int64, changed chan struct{}) *Faults {
	return &Faults{driver: d, pool: pool, gossip: r.Gossip, now: now, changed: changed}
}
