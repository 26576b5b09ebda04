package roster

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/ringlimit/ringlimit/internal/status"
	"github.com/ringlimit/ringlimit/internal/timing"
	"github.com/ringlimit/ringlimit/membership"
	"github.com/ringlimit/ringlimit/owner/driver"
)

// ErrPartitioned is found in the error of [Roster.Partitioned] if the node has joined its cluster, but cannot reach all of it.
var ErrPartitioned = errors.New("network fault")

// keepAddressesEvery is well below the minute after which the pool forgets an address.
const keepAddressesEvery = 20 * time.Second

// MissingChanged is called by the driver, which detects split waits and broken links, when other members are missing.
func (r *Roster) MissingChanged() { timing.Signal(r.missingChanged) }

// followMissing keeps the addresses of the missing members until ctx ends.
func (r *Roster) followMissing(ctx context.Context) {
	ticker := time.NewTicker(keepAddressesEvery)
	defer ticker.Stop()
	for {
		select {
		case <-r.missingChanged:
			r.parts.AfterMissing()
		case <-ticker.C:
		case <-ctx.Done():
			return
		}
		r.parts.Pool.Keep(r.parts.Driver.Network().Missing())
	}
}

// WithUnseen adds the members that answer although gossip has dropped them.
func (r *Roster) WithUnseen(members []membership.Member) []membership.Member {
	if r.parts.Driver == nil { // the stored rules are loaded before the node has any peers
		return members
	}
	unseen := r.parts.Driver.Network().Unseen
	if len(unseen) == 0 {
		return members
	}
	all := slices.Clone(members)
	for _, id := range unseen {
		m, known := r.parts.Pool.Member(id)
		if known && !hasMember(all, id) {
			all = append(all, m)
		}
	}
	return membership.NewView(all).Members
}

// WithMissing adds the unseen members, and the silent members of a split wait. Silent members may have taken over
// counters since they were last seen, so they count as serving.
func (r *Roster) WithMissing(members []membership.Member) membership.View {
	all := slices.Clone(r.WithUnseen(members))
	for _, id := range r.parts.Driver.Network().Wait.Silent {
		if !hasMember(all, id) {
			m, _ := r.parts.Pool.Member(id) // unknown if this node started during the wait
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

// Partitioned returns an error if a network fault keeps this node from serving in full.
func (r *Roster) Partitioned() error {
	network := r.parts.Driver.Network()
	switch {
	case network.Waits():
		return fmt.Errorf("%w: waiting up to %ds (split_wait) for the silent members %s; on_failure decides for their counters; if they are down, run ringlimit begin (or call Node.Begin)",
			ErrPartitioned, r.secondsLeft(network), JoinIDs(network.Wait.Silent))
	case network.Withdrawn:
		return withdrawnError(network)
	case network.Isolated:
		return fmt.Errorf("%w: this node has lost contact with the other nodes", ErrPartitioned)
	}
	return nil
}

// Withdrawn returns an error if other nodes are known to answer checks better than this node. A node that reaches
// nobody stays ready, because all nodes may be in that position.
func (r *Roster) Withdrawn() error {
	network := r.parts.Driver.Network()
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

// Faults describes the network faults for reports and metrics.
func (r *Roster) Faults() status.Network {
	network := r.parts.Driver.Network()
	s := status.Network{
		WaitsFor:    idStrings(network.Wait.Silent),
		WaitSeconds: r.secondsLeft(network),
		Withdrawn:   network.Withdrawn,
		Relayed:     idStrings(network.Relayed),
		Unreachable: idStrings(network.Unreachable),
		NoGossip:    idStrings(network.NoGossip),
	}
	g := r.Gossip() // nil while the node starts
	if g != nil {
		s.NoUDP = idStrings(g.BlockedUDP())
	}
	return s
}

// secondsLeft returns the rest of the split wait. It is 0 only if there is no wait.
func (r *Roster) secondsLeft(network *driver.Network) int {
	if !network.Waits() {
		return 0
	}
	left := time.Duration(network.Wait.Until - r.cfg.Now()).Round(time.Second)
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
