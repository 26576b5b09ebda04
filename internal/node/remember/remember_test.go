package remember

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringlimit/ringlimit/internal/files/hungdisk"
	"github.com/ringlimit/ringlimit/internal/node/lifecycle"
	"github.com/ringlimit/ringlimit/internal/rulestore/live"
	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
	"github.com/ringlimit/ringlimit/membership"
	"github.com/ringlimit/ringlimit/membership/bootstrap"
	"github.com/ringlimit/ringlimit/owner/transfer"
)

// A fakeNode is the node "me", with Files that run in a data directory.
type fakeNode struct {
	t     *testing.T
	files *Files
	life  *lifecycle.Lifecycle
	dir   string
	end   func() // ends Run, and waits for it

	view      atomic.Pointer[membership.View]
	birth     atomic.Pointer[live.Birth]
	announced atomic.Uint64
	records   []transfer.Record
}

func serving(id membership.NodeID) membership.Member {
	return membership.Member{ID: id, Owner: true, State: membership.Serving}
}

func (n *fakeNode) Me() membership.Member        { return serving("me") }
func (n *fakeNode) Members() []membership.Member { return n.view.Load().Members }
func (n *fakeNode) Self() transfer.Record        { return transfer.Record{State: membership.Serving} }
func (n *fakeNode) Records() []transfer.Record   { return n.records }
func (n *fakeNode) Patience() time.Duration      { return 0 }

func (n *fakeNode) WithMissing(shown []membership.Member) membership.View {
	return membership.NewView(shown)
}

func (n *fakeNode) Update(change func(*membership.Member)) error {
	var m membership.Member
	change(&m)
	n.announced.Store(m.List)
	return nil
}

// withNode runs a test in virtual time. The node has just written a list with itself and a, so its pause begins.
func withNode(t *testing.T, elastic bool, test func(*testing.T, *fakeNode)) {
	t.Helper()
	bubble.Test(t, func(t *testing.T) {
		n := &fakeNode{t: t, life: lifecycle.New(), dir: t.TempDir()}
		n.birth.Store(new(live.Birth))
		n.files = Open(Config{DataDir: n.dir, Elastic: elastic, State: n.life.State, Logger: slog.New(slog.DiscardHandler)})
		n.files.Connect(Parts{Roster: n, Driver: n, Birth: func() live.Birth { return *n.birth.Load() }})
		ctx, cancel := context.WithCancel(t.Context())
		var running sync.WaitGroup
		running.Go(func() { n.files.Run(ctx) })
		n.end = func() {
			cancel()
			running.Wait()
		}
		defer n.end()
		n.see("a")
		n.expectList(1, "a", "me")
		test(t, n)
	})
}

func (n *fakeNode) see(others ...membership.NodeID) {
	all := []membership.Member{n.Me()}
	for _, id := range others {
		all = append(all, serving(id))
	}
	n.view.Store(new(membership.NewView(all)))
	n.files.Review()
	synctest.Wait()
}

func (n *fakeNode) leave() {
	n.life.Drain()
	n.life.Stop(n.t.Context())
	n.end()
}

// expectList checks the list that the node would find after a restart.
func (n *fakeNode) expectList(count uint64, want ...membership.NodeID) {
	n.t.Helper()
	list := Open(n.files.cfg).List()
	sameID := func(m bootstrap.Member, id membership.NodeID) bool { return m.ID == id }
	if list.Count != count || !slices.EqualFunc(list.Members, want, sameID) {
		n.t.Errorf("the list is %v, want %v with the count %d", *list, want, count)
	}
}

// hang makes the disk hang in a write until the returned function is called.
func (n *fakeNode) hang(write func() error) (respond func()) {
	responds := make(chan struct{})
	err := n.files.guard.Write(0, func() error {
		<-responds
		return write()
	})
	if !errors.Is(err, hungdisk.ErrHung) {
		n.t.Errorf("the write returned %v", err)
	}
	return func() { close(responds) }
}

func pass(d time.Duration) {
	time.Sleep(d)
	synctest.Wait()
}

func TestChangesDuringThePauseMakeOneList(t *testing.T) {
	withNode(t, false, func(_ *testing.T, n *fakeNode) {
		n.see("a", "b")
		n.see("b", "c")
		pass(listPause - 1)
		n.expectList(1, "a", "me")
		pass(1)
		n.expectList(2, "b", "c", "me")
	})
}

func TestTheCountIsAnnouncedAfterThePauseUnlessTheClusterIsElastic(t *testing.T) {
	for elastic, want := range map[bool]uint64{false: 1, true: 0} {
		withNode(t, elastic, func(t *testing.T, n *fakeNode) {
			early := n.announced.Load()
			pass(listPause)
			if got := n.announced.Load(); early != 0 || got != want {
				t.Errorf("elastic %v: the counts %d and %d were announced, want 0 and %d", elastic, early, got, want)
			}
		})
	}
}

func TestAMemberListThatReachesTheDiskLateIsReplaced(t *testing.T) {
	withNode(t, false, func(_ *testing.T, n *fakeNode) {
		withoutA := bootstrap.List{Count: 2, Members: []bootstrap.Member{{ID: "me"}}}
		respond := n.hang(func() error { return withoutA.Save(n.dir) })
		n.see()
		pass(3 * listPause)
		n.see("a")
		pass(3 * listPause)
		respond()
		pass(3 * listPause)
		n.expectList(1, "a", "me")
	})
}

// A node reads the list and reports changes while it drains, and must not wait for the disk then.
func TestOnlyWritesWaitForAHangingDisk(t *testing.T) {
	withNode(t, false, func(t *testing.T, n *fakeNode) {
		pass(listPause)
		responds := make(chan struct{})
		defer close(responds)
		go func() {
			_ = n.files.guard.Write(0, func() error {
				<-responds
				return nil
			})
		}()
		synctest.Wait()
		began := time.Now()
		for range 3 {
			n.see()
		}
		if !n.files.List().Has("a") || n.files.SeesStandIn() || time.Since(began) > 0 {
			t.Errorf("after %v, the list is %v", time.Since(began), n.files.List())
		}
	})
}

func TestANodeThatLeavesDuringThePauseWritesWhatItSawWhileItServed(t *testing.T) {
	withNode(t, false, func(t *testing.T, n *fakeNode) {
		restored := live.Birth{Seed: 7, NamingKey: [16]byte{1}}
		n.birth.Store(&restored)
		n.see("b")
		n.life.Drain()
		n.see()
		if saved, _ := live.LoadBirth(n.dir); saved == restored {
			t.Error("the record was written during the pause")
		}
		n.leave()
		n.expectList(2, "b", "me")
		if saved, err := live.LoadBirth(n.dir); err != nil || saved != restored {
			t.Errorf("the cluster record is %v, want %v; error: %v", saved, restored, err)
		}
	})
}

func TestTheListOfADepartureIsTheLast(t *testing.T) {
	withNode(t, false, func(t *testing.T, n *fakeNode) {
		n.see("a", "b")
		n.life.Drain()
		pass(3 * listPause)
		n.expectList(1, "a", "me")
		if err := n.files.RecordDeparture(); err != nil {
			t.Error(err)
		}
		n.leave()
		n.expectList(2, "a", "b")
	})
}

func TestAnOwnerWithANewerRecordMayBeAStandIn(t *testing.T) {
	withNode(t, false, func(t *testing.T, n *fakeNode) {
		for _, test := range []struct {
			record transfer.Record
			want   bool
		}{
			{transfer.Record{ID: "a", State: membership.Serving}, false},
			{transfer.Record{ID: "a", State: membership.Serving, Seq: 2}, true},
			{transfer.Record{ID: "a", State: membership.Draining, Seq: 1}, false},
			{transfer.Record{ID: "b", State: membership.Serving, Seq: 2}, false},
		} {
			n.records = []transfer.Record{test.record}
			if got := n.files.SeesStandIn(); got != test.want {
				t.Errorf("%+v: got %v", test.record, got)
			}
		}
	})
}
