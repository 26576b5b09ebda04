package node

import (
	"crypto/tls"
	"crypto/x509"
	"math/rand/v2"
	"os"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/transport/tlsfile/testca"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/membership"
	"github.com/ringlimit/ringlimit/membership/gossip"
	"github.com/ringlimit/ringlimit/membership/gossip/memnet"
	"github.com/ringlimit/ringlimit/ring"
)

// The region "near" has owners on the hosts 0 to 2, and a forwarder. The region "far" has one node.
const (
	forwarderHost = 3 + iota
	farHost
	spareHost // joins "near"
	fleetHosts
)

var (
	firstHosts = []int{0, 1, 2, forwarderHost, farHost}
	nearOwners = []int{0, 1, 2, spareHost}
	nearHosts  = []int{0, 1, 2, spareHost, forwarderHost}
)

// beat is the rhythm of a run. The network has no delay, so requests race with an event only if they are sent at
// the same instant.
const beat = 500 * time.Millisecond

// A fleet is the nodes of two regions during one event. All nodes hash secret keys and borrow for busy counters.
type fleet struct {
	t       *testing.T
	event   clusterEvent
	pairs   []*featurePair
	set     *rules.Set
	network *memory
	ca      *testca.Authority
	victim  int // the host of the owner that an event hits

	start     time.Time // of the traffic
	windowEnd time.Time
	dataDirs  [fleetHosts]string
	members   [fleetHosts]atomic.Pointer[fleetMember] // the latest process on each host
	hoarded   []*limit.Hold

	begun   atomic.Bool // the event has begun, or will within a beat
	closing atomic.Bool // customers begin no more calls
	quiet   atomic.Bool // the fleet has recovered

	// windowStretched means that counters of the last window have arrived late. A counter does not age in
	// transit, so its fixed window ends late too.
	windowStretched atomic.Bool

	// debtsPaidLate means that a limit was lowered just before the window's end. A region takes up to a second to
	// find and pay a debt, and another to report the payment, which may then fall into the lender's next window.
	debtsPaidLate atomic.Bool

	smallestQuota, largestQuota atomic.Int64 // that any node may be using
}

// A fleetMember is one run of a node.
type fleetMember struct {
	*Node
	gossipHost *memnet.Host

	left   atomic.Bool // it leaves in order, and gets no more requests
	failed atomic.Bool // it was killed or paused
	frozen atomic.Bool // it is killed or paused now
}

func (m *fleetMember) answers() bool { return m != nil && !m.left.Load() && !m.frozen.Load() }

// startFleet starts the nodes shortly before a window ends.
func startFleet(t *testing.T, event clusterEvent, pairs []*featurePair, random *rand.Rand) *fleet {
	f := &fleet{
		t:       t,
		event:   event,
		pairs:   pairs,
		set:     parseRules(t, pairRules(pairs, fullQuota)),
		network: newMemory(),
		victim:  random.IntN(3),
	}
	f.smallestQuota.Store(fullQuota)
	f.largestQuota.Store(fullQuota)
	f.windowEnd = time.Unix(0, (time.Now().UnixNano()/int64(pairWindow)+1)*int64(pairWindow))
	if day := f.windowEnd.UTC().Day(); day != pairBillingDay {
		t.Fatalf("the window ends on day %d of the month, but the billing day is %d", day, pairBillingDay)
	}
	f.start = f.windowEnd.Add(-beat/2 - time.Duration(5+random.IntN(8))*beat) // the window ends between two beats
	time.Sleep(time.Until(f.start))

	f.ca = testca.New()
	if event.dataDirs {
		for i := range f.dataDirs {
			f.dataDirs[i] = t.TempDir()
		}
	}
	f.startNodes(firstHosts...)
	f.sleepBeats(3) // until there are replicas, and the regions are connected
	f.start = time.Now()
	return f
}

func (f *fleet) config(i int, m *fleetMember) Config {
	cfg := f.network.config(f.t, i, f.set)
	cfg.Ring = ring.Params{Partitions: 16, VirtualNodes: 20, Load: 1.25}
	cfg.Names = rules.HashedNames
	cfg.Leases = true
	cfg.Memory = f.event.memory
	cfg.DataDir = f.dataDirs[i]
	cfg.Forwarder = i == forwarderHost
	cfg.Join = []string{host(0) + ":7703", host(1) + ":7703", host(2) + ":7703"}
	listen := cfg.TuneGossip
	cfg.TuneGossip = func(g *gossip.Config) {
		listen(g)
		m.gossipHost = g.Transport.(*memnet.Host)
	}
	region := "near"
	if i == farHost {
		region = "far"
		cfg.Join = nil
	}
	if !cfg.Forwarder {
		own := f.ca.Pair(region)
		cfg.Region = &Region{region, host(i) + ":7705", func() (*tls.Certificate, *x509.CertPool) { return &own, f.ca.Pool() }}
	}
	return cfg
}

// startNodes starts nodes at the same time. Each gets requests as soon as it serves.
func (f *fleet) startNodes(hosts ...int) {
	var all sync.WaitGroup
	for _, i := range hosts {
		m := new(fleetMember)
		cfg := f.config(i, m)
		all.Go(func() {
			n, err := launch(f.t.Context(), cfg)
			if err != nil {
				f.t.Errorf("%s: %v", cfg.Name, err)
				return
			}
			m.Node = n
			f.members[i].Store(m)
		})
	}
	all.Wait()
	f.awaitAgreement()
}

func (f *fleet) member(i int) *fleetMember { return f.members[i].Load() }

// answering returns the nodes on these hosts that take requests.
func (f *fleet) answering(hosts ...int) []*fleetMember {
	var all []*fleetMember
	for _, i := range hosts {
		if m := f.member(i); m.answers() {
			all = append(all, m)
		}
	}
	return all
}

// awaitAgreement waits until all nodes of the near region serve and see the same owners.
func (f *fleet) awaitAgreement() {
	f.awaitOwners(len(f.answering(nearOwners...)), f.answering(nearHosts...)...)
}

// awaitOwners waits until the nodes serve and see that number of owners.
func (f *fleet) awaitOwners(owners int, nodes ...*fleetMember) {
	deadline := time.Now().Add(time.Minute)
	for _, m := range nodes {
		for m.whyNotServing() != nil || len(membership.NewView(m.Members()).Owners()) != owners {
			if time.Now().After(deadline) {
				f.t.Errorf("%s does not see %d owners: %v, %v", m.Name(), owners, m.Members(), m.whyNotServing())
				return
			}
			time.Sleep(50 * time.Millisecond)
		}
	}
}

// awaitContact waits until a node no longer takes a running peer for dead. After a partition, that can be a second
// later than gossip agrees. Until then, the node answers that the peer's holds do not exist.
func (f *fleet) awaitContact(m, peer *fleetMember) {
	deadline := time.Now().Add(3 * time.Second)
	for peer.answers() && m.driver.Life(m.clock.Now(), membership.NodeID(peer.Name())).Gone {
		if time.Now().After(deadline) {
			f.t.Errorf("%s still takes %s for dead", m.Name(), peer.Name())
			return
		}
		time.Sleep(50 * time.Millisecond)
	}
}

// kill ends processes without warning. A later process on the same host gets a copy of the data directory as it was
// at that moment.
func (f *fleet) kill(hosts ...int) {
	for _, i := range hosts {
		f.member(i).failed.Store(true)
		f.member(i).frozen.Store(true)
	}
	for _, i := range hosts {
		f.network.kill(i)
	}
	if f.event.dataDirs {
		time.Sleep(time.Microsecond) // virtual time passes only when no file is being written
		for _, i := range hosts {
			saved := f.t.TempDir()
			err := os.CopyFS(saved, os.DirFS(f.dataDirs[i]))
			if err != nil {
				f.t.Error(err)
			}
			f.dataDirs[i] = saved
		}
	}
	for _, i := range hosts {
		f.member(i).close(f.t.Context())
	}
}

// sleepBeats sleeps until the nth beat from now.
func (f *fleet) sleepBeats(n int) {
	time.Sleep(time.Duration(n)*beat - time.Since(f.start)%beat)
}

// disturbed reports whether the event may affect a request now.
func (f *fleet) disturbed() bool { return f.begun.Load() && !f.quiet.Load() }

// restarting reports whether all nodes may be stopping or starting.
func (f *fleet) restarting() bool { return f.event.stopsAll && f.disturbed() }

func (f *fleet) stop() {
	var all sync.WaitGroup
	for _, m := range f.answering(0, 1, 2, forwarderHost, farHost, spareHost) {
		all.Go(func() { m.close(f.t.Context()) })
	}
	all.Wait()
	time.Sleep(lingering)
}
