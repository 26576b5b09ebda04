package sim

import (
	"flag"
	"runtime/debug"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/testkit/longtest"
	"github.com/ringlimit/ringlimit/membership"
	"github.com/ringlimit/ringlimit/owner"
	"github.com/ringlimit/ringlimit/ring"
)

var sizes = flag.String("sim.sizes", "12", "comma-separated cluster sizes for TestScale")

const (
	// settleWithin is how long the cluster may take to settle once it knows of a change.
	settleWithin = 1 * s
	// eventWindow is how long messages are counted after an event. Gossip notices a death within it.
	eventWindow = 5 * s
	// idleWindow covers one period of the core's slowest periodic messages.
	idleWindow = 10 * s
	// idleHeartbeats is how many heartbeats an idle node may send in a second, in a cluster of any size.
	idleHeartbeats = 10
	// largestGossipStart is the largest cluster whose nodes find each other by gossip. In such a
	// start each node sees its own sequence of rings, so the nodes cannot share them.
	largestGossipStart = 60
)

// TestScale takes a cluster with the default ring through one membership change after another. It
// checks that the cluster settles in time, and logs the messages that each change takes.
func TestScale(t *testing.T) {
	longtest.Skip(t)
	// With the GC percentage of TestMain alone, 1,000 nodes could take all memory.
	previous := debug.SetMemoryLimit(6 << 30)
	defer debug.SetMemoryLimit(previous)

	partitions := ring.Defaults().Partitions
	for field := range strings.SplitSeq(*sizes, ",") {
		size, err := strconv.Atoi(field)
		if err != nil || size < 3 || size > partitions {
			t.Fatalf("-sim.sizes: %q is not a number from 3 to %d", field, partitions)
		}
		t.Run(field, func(t *testing.T) { testScale(t, size) })
	}
}

func testScale(t *testing.T, size int) {
	params := ring.Defaults()
	w := newWorld(Config{Seed: max(*seed, 1), Partitions: params.Partitions, Calm: true})
	w.builder = ring.NewBuilder(params)
	for range size {
		w.addNode()
	}
	w.startGossip()

	if size <= largestGossipStart {
		measureEvent(t, w, "start", 2*s, func() { w.begin(w.nodes) })
	} else {
		measureEvent(t, w, "start with known members", 2*s, w.startWithKnownMembers)
	}
	// A node sends extra heartbeats, 40 a second, until it has heard from every member once. With more
	// than 200 members, that outlasts the five seconds of the start.
	if size > 200 {
		w.runUntil(w.now + int64(size-200)*25*ms)
	}
	measureIdle(t, w)

	// All nodes send their heartbeats at about the same time. Put the events between two beats.
	w.runUntil(w.now + 50*ms)

	// The same node comes and goes, so that later events reuse the rings of earlier ones.
	n := w.holder(0)
	measureEvent(t, w, "leave", settleWithin, n.leave)
	measureEvent(t, w, "join", settleWithin, n.join)
	measureEvent(t, w, "crash that closes no connection", noticeWithin(size)+settleWithin, n.stop)
	measureEvent(t, w, "restart", settleWithin, n.join)
	measureEvent(t, w, "crash", settleWithin, func() { crashAndCloseConnections(w, n) })
}

// noticeWithin returns how long idle nodes may need to notice a crash that closes no connection. Either a heartbeat is
// refused, or gossip declares the node dead. The first heartbeat can take a whole cycle, because all nodes used their
// links to this node at the same time, when it joined.
func noticeWithin(size int) int64 {
	heartbeatCycle := int64(size) * s / idleHeartbeats
	gossip := longest + 2*watchEvery + settleAfter
	return min(heartbeatCycle, gossip)
}

// crashAndCloseConnections ends a process whose kernel closes its connections. A real node redials such a peer at once.
func crashAndCloseConnections(w *world, crashed *node) {
	crashed.stop()
	for _, n := range w.nodes {
		if n.up {
			n.dial(crashed)
		}
	}
}

// measureEvent causes an event, and checks that the cluster settles within the given time.
func measureEvent(t *testing.T, w *world, name string, within int64, event func()) {
	t.Helper()
	began := w.now
	sent := countTraffic(w)
	event()
	for !w.settled() && w.now < began+eventWindow {
		w.runUntil(w.now + 10*ms)
	}
	took := time.Duration(w.now - began)
	w.runUntil(began + eventWindow)

	t.Logf("%s: settled in %v; in %v, %v", name, took, time.Duration(eventWindow), sent)
	if took > time.Duration(within) {
		t.Errorf("%s: the cluster did not settle within %v", name, time.Duration(within))
	}
	checkStable(t, w)
}

// measureIdle checks that an idle cluster stays as it is, and that its heartbeats do not grow with it.
func measureIdle(t *testing.T, w *world) {
	t.Helper()
	// After a start, a node sends five heartbeats at each beat until every peer has answered one.
	w.runUntil(max(w.now, int64(len(w.nodes))*20*ms+1*s))
	sent := countTraffic(w)
	w.runUntil(w.now + idleWindow)

	t.Logf("idle: in %v, %v", time.Duration(idleWindow), sent)
	if n := sent.byType["Acquire"] + sent.byType["Replicate"]; n > 0 {
		t.Errorf("idle: the nodes sent %d messages that move partitions or replicas, want none", n)
	}
	rate := sent.perNode(sent.byType["Heartbeat"]) / time.Duration(idleWindow).Seconds()
	if rate > idleHeartbeats {
		t.Errorf("idle: a node sent %.1f heartbeats a second, want at most %d", rate, idleHeartbeats)
	}
	checkStable(t, w)
}

// checkStable ends the test unless the cluster is settled and the oracle has found nothing wrong.
func checkStable(t *testing.T, w *world) {
	t.Helper()
	w.quiet()
	w.living()
	if !w.settled() {
		w.wrong("the cluster is not settled")
	}
	for _, n := range w.nodes {
		if n.core.Closings() > 0 {
			w.wrong("%s was fenced", n.id)
		}
	}
	if len(w.broken) > 0 {
		t.Fatal(strings.Join(w.broken, "\n"))
	}
}

// startWithKnownMembers starts all nodes as if gossip took no time: each begins to serve knowing that
// all the others serve. The nodes still acquire their partitions and choose standbys as usual.
func (w *world) startWithKnownMembers() {
	var serving []sighting
	for _, n := range w.nodes {
		n.start()
		next := n.sightings[0] // what the node will announce below
		next.member.State = membership.Serving
		next.member.Seq++
		next.version++
		serving = append(serving, next)
	}
	for i, n := range w.nodes {
		n.hear(serving[:i])
		n.hear(serving[i+1:])
		n.showMembers()
		n.core.Become(n.clock(), membership.Serving)
		n.perform()
	}
}

// settled reports whether all nodes have the ring of the nodes that are to stay, and every partition
// is held by its owner and has a complete replica on one of those nodes.
func (w *world) settled() bool {
	var staying []membership.NodeID
	for _, n := range w.nodes {
		if n.up && n.core.Self().State != membership.Draining {
			staying = append(staying, n.id)
		}
	}
	slices.Sort(staying)
	want := w.ringOf(staying)
	for _, n := range w.nodes {
		if n.up && n.core.Ring().Fingerprint() != want.Fingerprint() {
			return false
		}
	}
	for p := range w.cfg.Partitions {
		part := w.node(staying[want.Owner(p)]).core.Partition(p)
		if part.Phase != owner.Holding || !part.Seeded || want.Index(part.Standby) < 0 {
			return false
		}
	}
	return true
}
