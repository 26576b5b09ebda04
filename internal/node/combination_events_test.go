package node

import (
	"sync"
	"time"

	"github.com/ringlimit/ringlimit/limit"
)

// A clusterEvent is a column of the combination test. Its fields select the bounds of docs/guarantees.md and
// docs/internals. An event without them must change nothing that a customer can see.
type clusterEvent struct {
	name   string
	happen func(*fleet)

	// moves is how often a counter may change its owner or its rule. Each time, lent units may be lost.
	moves int64
	// fails means that a node stops answering. An owner may lose what is not replicated, and a settled cost may be
	// charged twice.
	fails bool
	// splits means that two sides serve. Each may allow the whole limit, and only one side's charges survive.
	splits bool
	// undoesRefunds means that a node returns with counters that it was deciding for, and that lack later refunds.
	undoesRefunds bool
	// stopsAll means that no node is left to keep a hold or to answer.
	stopsAll bool

	changesRules bool

	dataDirs   bool
	durability string // of all rules; by default the seed chooses it for each pair
	memory     int64
}

var clusterEvents = []clusterEvent{
	{name: "none", happen: func(f *fleet) { f.sleepBeats(2) }},
	{name: "join", happen: (*fleet).join, moves: 1},
	{name: "leave", happen: func(f *fleet) { f.leave(f.victim) }, moves: 1},
	{name: "crash", happen: (*fleet).crash, moves: 1, fails: true},
	{name: "pause", happen: (*fleet).pause, moves: 2, fails: true, undoesRefunds: true},
	{name: "partition", happen: (*fleet).partition, moves: 2, fails: true, splits: true, undoesRefunds: true},
	{name: "full_stop", happen: (*fleet).fullStop, moves: 3, stopsAll: true, dataDirs: true},
	{name: "kill_all", happen: (*fleet).killAll, moves: 2, fails: true, stopsAll: true, dataDirs: true, durability: "disk"},
	{name: "raise_limit", happen: func(f *fleet) { f.changeQuota(fullQuota * 3 / 2) }, moves: 1, changesRules: true},
	{name: "lower_limit", happen: func(f *fleet) { f.changeQuota(fullQuota / 5) }, moves: 1, changesRules: true},
	{name: "upgrade", happen: (*fleet).upgrade, moves: 6, dataDirs: true},
	{name: "hoarder", happen: (*fleet).hoard, memory: 1 << 20},
}

// recoveryTime returns how long the nodes get to finish their work once all calls have ended. After a failure it can
// take 6 seconds to free an abandoned slot.
func (e *clusterEvent) recoveryTime() time.Duration {
	if e.fails {
		return 6 * time.Second
	}
	return 2 * time.Second
}

func (f *fleet) join() {
	f.startNodes(spareHost)
}

// leave stops nodes as the command does: they still answer for a while after they have drained.
func (f *fleet) leave(hosts ...int) {
	var all sync.WaitGroup
	for _, i := range hosts {
		m := f.member(i)
		all.Go(func() {
			err := m.Drain(f.t.Context())
			if err != nil {
				f.t.Errorf("%s: drain: %v", m.Name(), err)
			}
			f.sleepBeats(2)
			m.left.Store(true)
			err = m.Leave(f.t.Context())
			if err != nil {
				f.t.Errorf("%s: leave: %v", m.Name(), err)
			}
		})
	}
	all.Wait()
}

func (f *fleet) crash() {
	f.kill(f.victim)
	f.sleepBeats(2)
}

// pause freezes a node for longer than the others wait for it. A bubble cannot stop goroutines, so the node's timers
// keep running. But it sends and receives nothing, does not probe the others, and its program makes no calls.
func (f *fleet) pause() {
	m := f.member(f.victim)
	m.failed.Store(true)
	m.frozen.Store(true)
	m.gossipHost.Pause()
	f.network.isolate(f.victim)
	cut := time.Now()
	time.Sleep(4 * time.Second)
	f.heal(cut, f.victim)
	m.gossipHost.Resume()
	m.frozen.Store(false)
	f.awaitAgreement()
}

// partition cuts off one node, which customers still reach, and the other region.
func (f *fleet) partition() {
	f.network.isolate(f.victim)
	f.network.isolate(farHost)
	cut := time.Now()
	lone := f.member(f.victim)
	for len(lone.Members()) > 1 {
		time.Sleep(50 * time.Millisecond)
	}
	f.sleepBeats(2) // of the split wait
	err := lone.Begin(f.t.Context())
	if err != nil {
		f.t.Errorf("%s: begin: %v", lone.Name(), err)
	}
	f.awaitOwners(1, lone)
	f.sleepBeats(3)
	f.heal(cut, f.victim, farHost)
	f.awaitAgreement()
}

// heal reconnects hosts, and so delivers the messages that have waited since the cut.
func (f *fleet) heal(cut time.Time, hosts ...int) {
	f.windowStretched.Store(cut.Before(f.windowEnd))
	for _, i := range hosts {
		f.network.heal(i)
	}
}

func (f *fleet) fullStop() {
	f.leave(firstHosts...)
	f.startNodes(firstHosts...)
}

// killAll kills all nodes. One loses its network a moment earlier, so that some settles cannot reach their owners
// and must not be confirmed.
func (f *fleet) killAll() {
	f.network.isolate(f.victim)
	time.Sleep(beat + beat/5)
	f.kill(firstHosts...)
	f.network.heal(f.victim)
	for _, i := range firstHosts {
		f.network.revive(i)
	}
	f.startNodes(firstHosts...)
}

// changeQuota changes all limits that count costs, first in one region and then in the other.
func (f *fleet) changeQuota(quota int64) {
	set := parseRules(f.t, pairRules(f.pairs, quota))
	f.smallestQuota.Store(min(quota, fullQuota))
	f.largestQuota.Store(max(quota, fullQuota))
	for _, p := range f.pairs {
		p.callerQuota.Store(quota)
	}
	for _, i := range []int{f.victim, farHost} {
		if left := time.Until(f.windowEnd); quota < fullQuota && left > 0 && left <= 2*time.Second {
			f.debtsPaidLate.Store(true)
		}
		err := putRules(f.member(i).Node, set)
		if err != nil {
			f.t.Errorf("changing the rules: %v", err)
		}
		f.sleepBeats(1)
	}
	time.Sleep(3 * time.Second) // until all nodes have the rules, and the regions have compared what they have used
	f.smallestQuota.Store(quota)
	f.largestQuota.Store(quota)
}

// upgrade restarts the nodes of one region in turn. All nodes run this version, because one program cannot contain
// two. The chaos scenario upgrade covers the messages and files of an older version.
func (f *fleet) upgrade() {
	for _, i := range []int{0, 1, 2, forwarderHost} {
		f.leave(i)
		f.startNodes(i)
	}
}

// hoard lets one client take as many small holds as it gets, all within its limit. It keeps them, and the audit
// then brings new clients.
func (f *fleet) hoard() {
	req := limit.Request{Key: "hoarder", Cost: 1}
	at, err := f.member(0).Locate(f.t.Context(), req)
	if err != nil {
		f.t.Errorf("locating the hoarder: %v", err)
		return
	}
	for i := range 3 {
		m := f.member(i)
		if m.id() != at.Owner {
			continue
		}
		const smallestHold = 64 // bytes
		for range f.event.memory / smallestHold {
			hold, _, _ := m.Reserve(f.t.Context(), req)
			if hold == nil {
				break
			}
			f.hoarded = append(f.hoarded, hold)
		}
	}
	if len(f.hoarded) == 0 {
		f.t.Error("the hoarder got no hold")
	}
}
