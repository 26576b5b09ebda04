package adminsim

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/rulestore/live"
	"github.com/ringlimit/ringlimit/membership"
	"github.com/ringlimit/ringlimit/membership/level"
)

const (
	latency        = 2 * time.Millisecond
	gossipInterval = 200 * time.Millisecond
	deadAfter      = 2 * time.Second // without gossip from a member
)

var errUnreachable = errors.New("the node cannot be reached")

// plantedFault breaks one part of the protocol, to show that the model notices.
type plantedFault string

const (
	noFault      plantedFault = ""
	stoppedClock plantedFault = "writes ignore the clock"
	falseReceipt plantedFault = "members confirm a write without fetching it"
	skippedRead  plantedFault = "writers do not fetch the members' rules first"
	lateWrite    plantedFault = "writers do not notice that their caller has given up"
)

// cluster is a set of machines and the network between them.
type cluster struct {
	t        *testing.T
	fault    plantedFault
	initial  *rules.Set
	machines []*machine

	mu sync.Mutex // guards the fields of machines and processes that can change
}

// machine is what outlives a crash.
type machine struct {
	name       membership.NodeID
	dir        string
	skew       time.Duration
	side       int      // of a network partition
	process    *process // nil while the node is down
	destroyed  bool     // it never returns
	remembered []membership.NodeID
}

// process is one run of a node. It implements live.Peers.
type process struct {
	cluster *cluster
	machine *machine
	rules   *live.Rules
	cancel  context.CancelFunc
	running sync.WaitGroup

	view    map[membership.NodeID]sighting
	reading bool // a write is fetching the members' rules
	// crashAfter is how many members the next write reaches before this process crashes. It is negative if none is due.
	crashAfter int
}

type sighting struct {
	member membership.Member
	at     time.Time
}

func (c *cluster) start(m *machine) {
	p := &process{cluster: c, machine: m, view: map[membership.NodeID]sighting{}, crashAfter: -1}
	p.rules = live.New(live.Config{
		Node: string(m.name), Initial: c.initial, Empty: new(rules.Set), Remembered: m.remembered, Expect: 2,
		Peers: p, Push: p.push, Now: p.now,
		Birth:    func() live.Birth { return live.Birth{} },
		Announce: func(membership.RulesSummary) {}, // gossip reads the summary itself
		Prepare:  func(*rules.Set) {},
		Logger:   slog.New(slog.DiscardHandler),
	})
	if err := p.rules.Load(m.dir); err != nil {
		c.t.Error(err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	p.cancel = cancel
	c.mu.Lock()
	m.process = p
	c.mu.Unlock()
	p.running.Go(func() { p.rules.Run(ctx) })
	p.hearGossip()
	p.rules.Begin(ctx)
	p.running.Go(func() { p.gossip(ctx) })
}

// crash ends a process, and waits until it has stopped using its data directory.
func (p *process) crash() {
	p.cluster.mu.Lock()
	p.machine.process = nil
	p.machine.remembered = slices.Collect(maps.Keys(p.view))
	p.cluster.mu.Unlock()
	p.cancel()
	p.running.Wait()
}

// processes returns the running processes.
func (c *cluster) processes() (all []*process) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, m := range c.machines {
		if m.process != nil {
			all = append(all, m.process)
		}
	}
	return all
}

func (c *cluster) connected(a, b *process) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return a.machine.process == a && b.machine.process == b && a.machine.side == b.machine.side
}

func (p *process) now() time.Time {
	if p.cluster.fault == stoppedClock {
		return time.Time{}
	}
	return time.Now().Add(p.machine.skew)
}

func (p *process) gossip(ctx context.Context) {
	for {
		select {
		case <-time.After(gossipInterval):
			p.hearGossip()
		case <-ctx.Done():
			return
		}
	}
}

func (p *process) hearGossip() {
	c := p.cluster
	heard := map[membership.NodeID]sighting{}
	for _, other := range c.processes() {
		if other != p && c.connected(p, other) {
			heard[other.machine.name] = sighting{other.Self(), time.Now()}
		}
	}
	c.mu.Lock()
	maps.Copy(p.view, heard)
	maps.DeleteFunc(p.view, func(_ membership.NodeID, s sighting) bool { return time.Since(s.at) > deadAfter })
	c.mu.Unlock()
	p.rules.MembersChanged()
}

// Self implements live.Peers.
func (p *process) Self() membership.Member {
	return membership.Member{ID: p.machine.name, State: membership.Serving, Owner: true, Level: level.Current, Rules: p.rules.Summary()}
}

// Others implements live.Peers.
func (p *process) Others() (members []membership.Member) {
	p.cluster.mu.Lock()
	defer p.cluster.mu.Unlock()
	for _, name := range slices.Sorted(maps.Keys(p.view)) {
		members = append(members, p.view[name].member)
	}
	return members
}

// Rules implements live.Peers.
func (p *process) Rules(ctx context.Context, from membership.Member, have *live.Store) ([]live.Entry, uint64, error) {
	other, err := p.dial(ctx, from.ID)
	if err != nil {
		return nil, 0, err
	}
	if p.cluster.fault == skippedRead && p.isReading() {
		return nil, 0, nil
	}
	entries, digest, ok := other.rules.Store().Since(have.Summary().Digest)
	if !ok {
		entries, digest = other.rules.Store().Newer(have.Digest())
	}
	return entries, digest, nil
}

func (p *process) isReading() bool {
	p.cluster.mu.Lock()
	defer p.cluster.mu.Unlock()
	return p.reading
}

func (p *process) setReading(reading bool) {
	p.cluster.mu.Lock()
	defer p.cluster.mu.Unlock()
	p.reading = reading
}

// push implements live.Config.Push.
func (p *process) push(ctx context.Context, to membership.Member) error {
	if p.crashesBefore(to.ID) {
		return errUnreachable
	}
	other, err := p.dial(ctx, to.ID)
	if err != nil || p.cluster.fault == falseReceipt {
		return err
	}
	return other.rules.StoreFrom(ctx, p.machine.name)
}

func (p *process) crashesBefore(to membership.NodeID) bool {
	place := slices.IndexFunc(p.Others(), func(m membership.Member) bool { return m.ID == to })
	return p.crashAfter >= 0 && place >= p.crashAfter
}

// dial fails at once if the node is down, and after a timeout if the network is partitioned.
func (p *process) dial(ctx context.Context, name membership.NodeID) (*process, error) {
	time.Sleep(latency)
	for _, other := range p.cluster.processes() {
		if other.machine.name != name {
			continue
		}
		if p.cluster.connected(p, other) {
			return other, nil
		}
		select {
		case <-time.After(3 * time.Second):
		case <-ctx.Done():
		}
	}
	return nil, errUnreachable
}

// holds reports whether the process has this version of an entity, or a later one.
func (p *process) holds(name rules.EntityName, v live.Version) bool {
	return slices.ContainsFunc(p.rules.Store().Digest(), func(s live.Stamp) bool { return s.Name == name && s.Version.Compare(v) >= 0 })
}

// sources returns the processes whose rules p can fetch now, including p.
func (p *process) sources() []*process {
	members := p.Others()
	return slices.DeleteFunc(p.cluster.processes(), func(other *process) bool {
		known := slices.ContainsFunc(members, func(m membership.Member) bool { return m.ID == other.machine.name })
		return other != p && (!known || !p.cluster.connected(p, other))
	})
}

func haveSameRules(all []*process) bool {
	differs := func(p *process) bool { return p.rules.Summary().Digest != all[0].rules.Summary().Digest }
	return !slices.ContainsFunc(all, differs)
}

// recover heals the network, restarts the crashed nodes, and waits until all nodes have the same rules.
func (c *cluster) recover() error {
	c.partition(func() int { return 0 })
	for _, m := range c.machines {
		if m.process == nil && !m.destroyed {
			c.start(m)
		}
	}
	const patience = 30 * time.Second
	for began := time.Now(); time.Since(began) < patience; {
		time.Sleep(time.Second)
		if haveSameRules(c.processes()) {
			return nil
		}
	}
	return fmt.Errorf("the nodes still have different rules after %v", patience)
}

func (c *cluster) partition(side func() int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, m := range c.machines {
		m.side = side()
	}
}
