package gossip

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/testkit/longtest"
	"github.com/ringlimit/ringlimit/membership"
)

func TestMembersFindEachOther(t *testing.T) {
	withWorld(t, func(w *world) {
		nodes := w.cluster(5)
		if err := nodes[2].Announce(membership.Draining, 0); err != nil {
			t.Fatal(err)
		}
		w.eventually(time.Second, "n3 drains", func() bool {
			return all(nodes, func(n *node) bool {
				return slices.Equal(n.latest().Owners(), []membership.NodeID{"n1", "n2", "n4", "n5"})
			})
		})
		for _, n := range nodes {
			m, ok := n.latest().Find("n3")
			if want := nodes[2].cfg.Self; !ok || m.Peer != want.Peer || m.HTTP != want.HTTP || m.Boot != want.Boot || m.State != membership.Draining {
				t.Errorf("%s: n3 is %+v", n.name(), m)
			}
			if n.log.errors() != "" {
				t.Errorf("%s logged errors:\n%s", n.name(), n.log.errors())
			}
		}
	})
}

// An announcement with a new sequence is sent even if the state is the same: others may believe
// something else until they get it.
func TestANewSequenceIsNews(t *testing.T) {
	withWorld(t, func(w *world) {
		nodes := w.cluster(3)
		seq := func(n *node) uint64 {
			m, _ := n.latest().Find("n3")
			return m.Seq
		}
		for _, step := range []struct{ announced, want uint64 }{{7, 7}, {7, 7}, {1 << 40, 1 << 40}, {8, 1 << 40}} {
			if err := nodes[2].Announce(membership.Serving, step.announced); err != nil {
				t.Fatal(err)
			}
			w.eventually(time.Second, fmt.Sprintf("sequence %d", step.want), func() bool {
				return all(nodes, func(n *node) bool { return seq(n) == step.want })
			})
		}
		for _, n := range nodes {
			var told []uint64
			for _, v := range n.history() {
				if m, ok := v.Find("n3"); ok && m.State == membership.Serving {
					told = append(told, m.Seq)
				}
			}
			if told = slices.Compact(told); !slices.Equal(told, []uint64{0, 7, 1 << 40}) {
				t.Errorf("%s was told of the sequences %d", n.name(), told)
			}
		}
	})
}

// An announcement with an older sequence changes nothing, whatever its state.
func TestAnOldAnnouncementIsDropped(t *testing.T) {
	withWorld(t, func(w *world) {
		n := w.start(1)
		for _, a := range []struct {
			state membership.State
			seq   uint64
		}{{membership.Serving, 5}, {membership.Joining, 4}} {
			if err := n.Announce(a.state, a.seq); err != nil {
				t.Fatal(err)
			}
		}
		if m := n.roster.announcement(); m.State != membership.Serving || m.Seq != 5 {
			t.Errorf("%v with sequence %d", m.State, m.Seq)
		}
	})
}

// memberlist silently does not send what does not fit into a packet. The longest announcement
// must fit, encrypted and with the longest label. In this test only packets can be in time: the
// full exchange comes after ten seconds.
func TestTheLongestRecordFitsAPacket(t *testing.T) {
	withWorld(t, func(w *world) {
		long := func(c *Config) {
			c.Cluster, c.Key = strings.Repeat("l", 255), bytes.Repeat([]byte{1}, 32)
			c.Self.ID += membership.NodeID(strings.Repeat("i", maxID-len(c.Self.Rename().ID)))
			c.Self.Peer = strings.Repeat("p", 255)
			c.Self.HTTP = strings.Repeat("h", maxStrings-maxID-255)
		}
		var nodes []*node
		for i := 1; i <= 4; i++ {
			n := w.start(i, long)
			nodes = append(nodes, n)
			if i > 1 {
				w.join(n)
			}
		}
		start := time.Now()
		if err := nodes[3].Announce(membership.Draining, 0); err != nil {
			t.Fatal(err)
		}
		w.eventually(time.Second-time.Since(start), "the news of n4", func() bool {
			return all(nodes, func(n *node) bool {
				m, _ := n.latest().Find(nodes[3].cfg.Self.ID)
				return m.State == membership.Draining
			})
		})
	})
}

func TestForwardersAreMembersAndNoOwners(t *testing.T) {
	withWorld(t, func(w *world) {
		nodes := w.cluster(2)
		f := w.start(3, func(c *Config) { c.Self.Owner = false })
		w.join(f)
		if err := f.Announce(membership.Serving, 0); err != nil {
			t.Fatal(err)
		}
		w.eventually(time.Second, "n3 serves", func() bool {
			return all(append(nodes, f), func(n *node) bool {
				m, ok := n.latest().Find("n3")
				return ok && m.State == membership.Serving && slices.Equal(n.latest().Owners(), []membership.NodeID{"n1", "n2"})
			})
		})
	})
}

func TestViewContainsOurselfFromTheStart(t *testing.T) {
	withWorld(t, func(w *world) {
		n := w.start(1)
		w.eventually(time.Millisecond*10, "n1 alone", func() bool { return n.sees("n1") })
		if err := n.Announce(membership.Serving, 0); err != nil {
			t.Fatal(err)
		}
		w.eventually(time.Second, "n1 serves", func() bool { return len(n.latest().Owners()) == 1 })
	})
}

// A change before the goroutine publishViews first runs must still be published.
func TestEventsRightAfterStartArePublished(t *testing.T) {
	for range 20 {
		withWorld(t, func(w *world) {
			n, other := w.start(1), member("n2")
			n.roster.put(nodeName(other), other, n.addr, time.Now())
			w.eventually(time.Second, "n2", func() bool { return n.sees("n1", "n2") })
		})
	}
}

// Twenty members that appear at about the same time cause few views.
func TestBurstsSettleIntoFewViews(t *testing.T) {
	withWorld(t, func(w *world) {
		nodes := w.cluster(20)
		late := w.start(21)
		w.join(late)
		w.eventually(time.Second, "all", func() bool { return len(late.latest().Members) == 21 })
		if n := len(late.history()); n > 3 {
			t.Errorf("%d views for one join", n)
		}
		w.eventually(time.Second, "all see n21", func() bool {
			return all(nodes, func(n *node) bool { _, ok := n.latest().Find("n21"); return ok })
		})
	})
}

// Changes that arrive within a moment give one view.
func TestTrickleSettlesIntoOneView(t *testing.T) {
	withWorld(t, func(w *world) {
		n := w.start(1)
		time.Sleep(time.Second)
		before := len(n.history())
		for i := range 10 {
			m := member(fmt.Sprintf("x%d", i))
			n.roster.put(nodeName(m), m, n.addr, time.Now())
			time.Sleep(quiet / 2)
		}
		time.Sleep(time.Second)
		if views := n.history()[before:]; len(views) != 1 || len(views[0].Members) != 11 {
			t.Errorf("%d views", len(views))
		}
	})
}

// Continuous changes must not delay views for ever.
func TestSettlingHasAnEnd(t *testing.T) {
	withWorld(t, func(w *world) {
		n := w.start(1)
		start := time.Now()
		for time.Since(start) < 450*time.Millisecond {
			m := member(fmt.Sprintf("x%d", time.Since(start).Milliseconds()))
			n.roster.put(nodeName(m), m, n.addr, time.Now())
			time.Sleep(quiet / 2)
		}
		if got := len(n.latest().Members); got < 15 {
			t.Errorf("after 450 ms of events 10 ms apart the view has %d members", got)
		}
	})
}

// Everyone learns that the new process is not the old one, although name and address are the
// same, and nobody noticed the death.
func TestFastRestartIsANewBoot(t *testing.T) {
	withWorld(t, func(w *world) {
		nodes := w.cluster(3)
		old := nodes[2].cfg.Self.Boot
		w.kill(nodes[2])
		time.Sleep(100 * time.Millisecond)
		again := w.start(3)
		w.join(again)
		took := w.eventually(time.Second, "the new boot", func() bool {
			return all(w.nodes, func(n *node) bool { m, _ := n.latest().Find("n3"); return m.Boot == again.cfg.Self.Boot })
		})
		t.Logf("known everywhere after %v", took)
		// When the death of the old boot is noticed later, nobody is removed.
		for range 1000 {
			time.Sleep(10 * time.Millisecond)
			if !all(w.nodes, func(n *node) bool { m, ok := n.latest().Find("n3"); return ok && m.Boot > old }) {
				t.Fatalf("n3 was lost again\n%s", w)
			}
		}
		for _, n := range w.nodes {
			if n.log.errors() != "" {
				t.Errorf("%s: a restart is no error:\n%s", n.name(), n.log.errors())
			}
		}
	})
}

func TestReturnUnderANewAddressIsAcceptedAtOnce(t *testing.T) {
	withWorld(t, func(w *world) {
		nodes := w.cluster(3)
		w.kill(nodes[2])
		time.Sleep(100 * time.Millisecond)
		again := w.startAt("10.9.9.9:7703", "n3", func(c *Config) { c.Self.Peer = "10.9.9.9:7702" })
		w.join(again)
		w.eventually(time.Second, "n3 at its new address", func() bool {
			return all(w.nodes, func(n *node) bool { m, _ := n.latest().Find("n3"); return m.Peer == "10.9.9.9:7702" })
		})
	})
}

// memberlist alone would forget the other side after 30 s, for ever.
func TestLongPartitionHealsByItself(t *testing.T) {
	longtest.Skip(t)
	for _, length := range []time.Duration{10 * time.Second, 45 * time.Second, 10 * time.Minute} {
		t.Run(length.String(), func(t *testing.T) {
			withWorld(t, func(w *world) {
				nodes := w.cluster(5)
				left := map[string]bool{addr(1): true, addr(2): true}
				w.net.Cut(func(from, to string) bool { return left[from] != left[to] })
				time.Sleep(length)
				if length > 30*time.Second && (!nodes[0].sees("n1", "n2") || !nodes[4].sees("n3", "n4", "n5")) {
					t.Fatalf("the sides still see each other\n%s", w)
				}
				w.net.Cut(nil)
				took := w.eventually(15*time.Second, "the halves find each other", func() bool {
					return all(nodes, func(n *node) bool { return n.sees("n1", "n2", "n3", "n4", "n5") })
				})
				t.Logf("whole after %v", took)
			})
		})
	}
}

// One side has no join addresses, and nobody lists its members. Only the memory of lost
// members heals this.
func TestPartitionHealsWithoutJoinAddresses(t *testing.T) {
	withWorld(t, func(w *world) {
		nodes := w.cluster(4)
		for _, n := range nodes {
			n.joinCalled.Store(false)
		}
		left := map[string]bool{addr(1): true, addr(2): true}
		w.net.Cut(func(from, to string) bool { return left[from] != left[to] })
		time.Sleep(time.Minute)
		w.net.Cut(nil)
		w.eventually(15*time.Second, "whole", func() bool {
			return all(nodes, func(n *node) bool { return n.sees("n1", "n2", "n3", "n4") })
		})
	})
}

// A paused node is seen to leave and return. Then it learns what happened meanwhile: one member
// joined and one died.
func TestPausedNodeReturnsAndCatchesUp(t *testing.T) {
	for _, length := range []time.Duration{8 * time.Second, 45 * time.Second} {
		t.Run(length.String(), func(t *testing.T) {
			withWorld(t, func(w *world) {
				nodes := w.cluster(5)
				paused, boot := nodes[4], nodes[4].cfg.Self.Boot
				paused.host.Pause()
				took := w.eventually(8*time.Second, "the pause is noticed", func() bool {
					return all(nodes[:4], func(n *node) bool { return n.sees("n1", "n2", "n3", "n4") })
				})
				t.Logf("seen to leave after %v", took)
				w.kill(nodes[3])
				w.join(w.start(6))
				time.Sleep(length - took)
				paused.host.Resume()
				took = w.eventually(20*time.Second, "the paused node is back and up to date", func() bool {
					return all(w.nodes, func(n *node) bool { return n.sees("n1", "n2", "n3", "n5", "n6") })
				})
				t.Logf("whole after %v", took)
				for _, n := range w.nodes {
					if m, _ := n.latest().Find("n5"); m.Boot != boot {
						t.Errorf("%s takes n5 for another boot", n.name())
					}
				}
			})
		})
	}
}

func TestLeaveIsSeenAtOnceAndNotMissed(t *testing.T) {
	withWorld(t, func(w *world) {
		nodes := w.cluster(3)
		ctx, cancel := context.WithTimeout(context.Background(), 3*time.Second)
		defer cancel()
		for range 2 { // the second Leave does nothing
			if err := nodes[2].Leave(ctx); err != nil {
				t.Fatal(err)
			}
		}
		took := w.eventually(500*time.Millisecond, "n3 left", func() bool {
			return all(nodes[:2], func(n *node) bool { return n.sees("n1", "n2") })
		})
		t.Logf("gone after %v", took)
		if err := nodes[2].Announce(membership.Serving, 0); !errors.Is(err, ErrClosed) {
			t.Errorf("Announce after Leave: %v", err)
		}
		if err := nodes[2].Close(); err != nil {
			t.Fatal(err)
		}
		for _, n := range nodes[:2] {
			if missing := n.roster.lostAddresses(time.Now()); len(missing) != 0 {
				t.Errorf("%s still looks for %v", n.name(), missing)
			}
			if !slices.ContainsFunc(n.history(), func(v membership.View) bool {
				m, _ := v.Find("n3")
				return m.State == membership.Draining
			}) {
				t.Logf("%s never saw n3 drain (the burst was settled)", n.name())
			}
		}
		time.Sleep(30 * time.Second)
		if !nodes[0].sees("n1", "n2") {
			t.Errorf("n3 came back\n%s", w)
		}
	})
}

func TestCloseAndLeaveInAnyOrder(t *testing.T) {
	withWorld(t, func(w *world) {
		nodes := w.cluster(3)
		ctx := context.Background()
		done := make(chan struct{})
		go func() { defer close(done); _ = nodes[2].Leave(ctx) }()
		go func() { _ = nodes[2].Announce(membership.Draining, 0) }()
		if err := nodes[2].Close(); err != nil {
			t.Fatal(err)
		}
		<-done
		if err := nodes[2].Close(); err != nil {
			t.Errorf("second Close: %v", err)
		}
		if err := nodes[2].Leave(ctx); !errors.Is(err, ErrClosed) {
			t.Errorf("Leave after Close: %v", err)
		}
		if err := nodes[2].Announce(membership.Serving, 0); !errors.Is(err, ErrClosed) {
			t.Errorf("Announce after Close: %v", err)
		}
		if err := nodes[2].Join(ctx); !errors.Is(err, ErrClosed) {
			t.Errorf("Join after Close: %v", err)
		}
	})
}

// If two processes have one ID, everybody takes the later one for the node, and both log where
// the other is.
func TestTwoProcessesUnderOneID(t *testing.T) {
	withWorld(t, func(w *world) {
		nodes := w.cluster(3)
		time.Sleep(time.Second)
		namesake := w.startAt("10.0.0.33:7703", "n3")
		w.join(namesake)
		w.eventually(2*time.Second, "the later one counts", func() bool {
			return all(w.nodes, func(n *node) bool { m, _ := n.latest().Find("n3"); return m.Boot == namesake.cfg.Self.Boot })
		})
		if !nodes[2].latest().Superseded(nodes[2].cfg.Self) || namesake.latest().Superseded(namesake.cfg.Self) {
			t.Error("the earlier one is superseded, the later is not")
		}
		time.Sleep(3 * namesakeGrace)
		if log := nodes[2].log.errors(); !strings.Contains(log, "two processes use the same node id") || !strings.Contains(log, "10.0.0.33:7703") {
			t.Errorf("the earlier one logged:\n%s", log)
		}
		if n := strings.Count(namesake.log.errors(), "two processes"); n != 1 || !strings.Contains(namesake.log.errors(), addr(3)) {
			t.Errorf("the later one said so %d times:\n%s", n, namesake.log.all())
		}
		w.kill(namesake)
		w.eventually(8*time.Second, "the earlier one counts again", func() bool {
			return all(w.nodes, func(n *node) bool { m, _ := n.latest().Find("n3"); return m.Boot == nodes[2].cfg.Self.Boot })
		})
	})
}

// Announcing rules or a list needs no new sequence, also before the node joins, and spreads within
// a moment. Update does not wait for gossip, and changes nothing else.
func TestUpdatesAreAnnounced(t *testing.T) {
	withWorld(t, func(w *world) {
		nodes := w.cluster(4)
		joiner := w.start(5)
		rules := membership.RulesSummary{Version: 7, Digest: 1 << 63, File: 5}
		for _, n := range []*node{nodes[2], joiner} {
			start := time.Now()
			if err := n.Update(func(m *membership.Member) { m.Rules, m.List, m.ID, m.Boot = rules, 3, "other", 1 }); err != nil {
				t.Fatal(err)
			}
			if took := time.Since(start); took > time.Millisecond {
				t.Errorf("%s: announcing took %v", n.name(), took)
			}
		}
		w.join(joiner)
		w.eventually(500*time.Millisecond, "the rules of n3 and n5", func() bool {
			return all(nodes, func(n *node) bool {
				three, _ := n.latest().Find("n3")
				five, _ := n.latest().Find("n5")
				return three.Rules == rules && five.Rules == rules && three.List == 3 && five.List == 3
			})
		})
		for _, n := range nodes {
			if two, _ := n.latest().Find("n2"); two.Rules != (membership.RulesSummary{}) {
				t.Errorf("%s: n2 has %v", n.name(), two.Rules)
			}
		}
	})
}
