package gossip

import (
	"errors"
	"fmt"
	"log/slog"
	"net/netip"
	"sync"
	"time"

	"github.com/hashicorp/memberlist"

	"github.com/ringlimit/ringlimit/membership"
)

// ErrPlacement means that another node computes its ring differently. The two would never agree
// on owners, so they refuse each other. Nodes recognize this error by its text, which must not change.
var ErrPlacement = errors.New("all nodes of a cluster need the same ring parameters and neighbouring versions")

// delegate receives the callbacks of memberlist. Most of them run while memberlist holds its
// node lock. So they must neither call memberlist nor wait: otherwise the membership of this
// node would freeze, while it still answers pings and looks healthy.
type delegate struct {
	roster   *roster
	refusals *refusals
	outdated *outdatedNodes
	sleeper  *sleeper
	keptOut  func() bool // see Config.KeptOut
	log      *slog.Logger

	mu      sync.Mutex
	refused error // the last refusal of another placement
}

var (
	_ memberlist.Delegate      = (*delegate)(nil)
	_ memberlist.EventDelegate = (*delegate)(nil)
	_ memberlist.AliveDelegate = (*delegate)(nil)
	_ memberlist.MergeDelegate = (*delegate)(nil)
)

// NodeMeta returns this node's announcement. Start has checked that it fits.
func (d *delegate) NodeMeta(int) []byte {
	meta, err := encodeMeta(d.roster.announcement())
	if err != nil {
		d.log.Error("cannot encode this node's member record", "error", err)
	}
	return meta
}

// GetBroadcasts adds nothing to a packet. memberlist calls it without a lock.
func (d *delegate) GetBroadcasts(_, room int) [][]byte {
	d.sleeper.sleepIfEmpty(room)
	return nil
}

// We do not send messages of our own by gossip, so the next three methods do nothing.

// NotifyMsg implements memberlist.Delegate.
func (d *delegate) NotifyMsg([]byte) {}

// LocalState implements memberlist.Delegate.
func (d *delegate) LocalState(bool) []byte { return nil }

// MergeRemoteState implements memberlist.Delegate.
func (d *delegate) MergeRemoteState([]byte, bool) {}

// NotifyJoin records a new boot.
func (d *delegate) NotifyJoin(n *memberlist.Node) { d.put(n) }

// NotifyUpdate records a changed announcement.
func (d *delegate) NotifyUpdate(n *memberlist.Node) { d.put(n) }

// NotifyLeave records the end of a boot, whether it left or died.
func (d *delegate) NotifyLeave(n *memberlist.Node) {
	d.sleeper.wake()
	d.roster.remove(n.Name, time.Now())
}

func (d *delegate) put(n *memberlist.Node) {
	if n.Name == d.roster.name {
		return
	}
	m, addr, err := parseNode(n)
	if err != nil { // NotifyAlive has refused such nodes already
		d.roster.remove(n.Name, time.Now())
		return
	}
	d.roster.put(n.Name, m, addr, time.Now())
}

// NotifyAlive refuses outdated nodes, nodes of other services and nodes with another placement, however memberlist
// heard of them. NotifyMerge alone would only see joins.
func (d *delegate) NotifyAlive(n *memberlist.Node) error {
	d.sleeper.wake()
	if n.Name == d.roster.name {
		return nil // memberlist itself corrects what others say about us
	}
	m, _, err := parseNode(n)
	if err != nil {
		return err
	}
	if d.outdated.turnAway(time.Now(), m) {
		return errOutdated
	}
	if d.roster.isStranger(m) {
		return errOtherService
	}
	return d.checkPlacement(m, n.Address())
}

// NotifyMerge refuses a join. It runs at both nodes, so both log the reason.
func (d *delegate) NotifyMerge(nodes []*memberlist.Node) error {
	for _, n := range nodes {
		if n.State != memberlist.StateAlive || n.Name == d.roster.name {
			continue
		}
		m, _, err := parseNode(n)
		if err != nil {
			continue // ignore this member, not its whole cluster
		}
		if err := d.checkPlacement(m, n.Address()); err != nil {
			d.mu.Lock()
			d.refused = err
			d.mu.Unlock()
			return err
		}
	}
	return nil
}

func (d *delegate) checkPlacement(m membership.Member, addr string) error {
	if ours := d.roster.announcement().Ring; m.Ring != ours {
		d.refusals.tell(addr, errOtherRing)
		return fmt.Errorf("refused node %s at %s: its ring placement is %x, ours %x: %w", m.ID, addr, m.Ring, ours, ErrPlacement)
	}
	return nil
}

// takeRefusal returns the last refusal since the previous call, or nil.
func (d *delegate) takeRefusal() error {
	d.mu.Lock()
	defer d.mu.Unlock()
	err := d.refused
	d.refused = nil
	return err
}

// parseNode parses and checks a node's announcement: anybody who can send a packet can invent one.
func parseNode(n *memberlist.Node) (membership.Member, netip.AddrPort, error) {
	ip, ok := netip.AddrFromSlice(n.Addr)
	if !ok || n.Port == 0 {
		return membership.Member{}, netip.AddrPort{}, fmt.Errorf("%w: no address", errMeta)
	}
	m, err := decodeMeta(n.Meta)
	if err != nil {
		return membership.Member{}, netip.AddrPort{}, err
	}
	if nodeName(m) != n.Name {
		return membership.Member{}, netip.AddrPort{}, fmt.Errorf("%w: it names %s", errMeta, nodeName(m))
	}
	addr := netip.AddrPortFrom(ip.Unmap(), n.Port)
	m.Gossip = addr.String()
	return m, addr, nil
}
