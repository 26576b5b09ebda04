package merging

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringlimit/ringlimit/forward"
	"github.com/ringlimit/ringlimit/internal/advice/diff"
	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/rulestore/live"
	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/membership"
	"github.com/ringlimit/ringlimit/owner"
	"github.com/ringlimit/ringlimit/owner/transfer"
	"github.com/ringlimit/ringlimit/ring"
)

// The seeds of the tests. The node starts with ourSeed.
const lowSeed, ourSeed, highSeed = 5, 10, 20

var (
	ourBirth  = live.Birth{Seed: ourSeed, NamingKey: [16]byte{1}}
	highBirth = live.Birth{Seed: highSeed, NamingKey: [16]byte{2}}
	smallRing = ring.Params{Partitions: 8, VirtualNodes: 2, Load: 2}
)

type members = []membership.Member

func serving(id membership.NodeID, seed uint64) membership.Member {
	return membership.Member{ID: id, Boot: 1, Owner: true, State: membership.Serving, Seed: seed}
}

func joining(id membership.NodeID, seed uint64) membership.Member {
	m := serving(id, seed)
	m.State = membership.Joining
	return m
}

func forwarder(m membership.Member) membership.Member {
	m.Owner = false
	return m
}

func restarted(m membership.Member) membership.Member {
	m.Boot++
	return m
}

// A world is all parts of one node, and what the other members tell that node.
type world struct {
	t       testing.TB
	cluster *Cluster

	mu sync.Mutex
	// What the Cluster is told.
	self       membership.Member
	view, next *membership.View
	unseen     members
	hasServed  bool
	busy       []membership.NodeID // the members that are not in place, which may include this node
	mute       bool                // no member answers
	counters   []owner.Entry
	births     map[uint64]live.Birth
	adopted    map[uint64]live.NamingKey
	writeErr   error
	during     map[string]func() // is called in the step with that name
	// What the Cluster has done.
	steps        []string
	shown        membership.View
	whole, calls *ring.Ring
	peer         func(membership.NodeID) forward.Peer
	asked        []membership.NodeID
	kept         map[uint64]time.Time
	formerKeys   [][16]byte
}

func testConfig() Config {
	return Config{
		SecretBirth: ourBirth, HashesNames: true, Ring: smallRing,
		Now: func() int64 { return time.Now().UnixNano() }, Logger: slog.New(slog.DiscardHandler),
	}
}

func open(t testing.TB, cfg Config) *Cluster {
	t.Helper()
	c, err := Open(cfg)
	if err != nil {
		t.Fatal(err)
	}
	return c
}

// newWorld returns a node that has joined the others, and is then in the state of self.
func newWorld(t testing.TB, cfg Config, self membership.Member, others ...membership.Member) *world {
	w := &world{
		t: t, cluster: open(t, cfg), self: self, view: new(membership.View),
		births:  map[uint64]live.Birth{ourSeed: ourBirth},
		adopted: map[uint64]live.NamingKey{}, kept: map[uint64]time.Time{}, during: map[string]func(){},
	}
	w.cluster.Connect(Parts{Roster: w, Driver: w, Router: w, Pool: w, Records: w, Hasher: w, Host: w})
	w.see(others...)
	w.hasServed = self.State == membership.Serving
	w.cluster.LearnBirth()
	w.steps = nil
	return w
}

// inWorld runs a test in virtual time, with a node "me" that serves beside the others.
func inWorld(t *testing.T, others members, test func(*testing.T, *world)) {
	t.Helper()
	bubble.Test(t, func(t *testing.T) {
		w := newWorld(t, testConfig(), serving("me", ourSeed), others...)
		go w.cluster.Run(t.Context())
		test(t, w)
	})
}

// see gives the node a new view, in the order in which a roster does.
func (w *world) see(others ...membership.Member) {
	v := membership.NewView(append(slices.Clone(others), read(w, &w.self)))
	w.cluster.NoticeMerges(v)
	write(w, &w.next, &v)
	write(w, &w.view, &v)
	w.cluster.ShowMembers()
}

func read[T any](w *world, field *T) T {
	w.mu.Lock()
	defer w.mu.Unlock()
	return *field
}

func write[T any](w *world, field *T, value T) {
	w.mu.Lock()
	defer w.mu.Unlock()
	*field = value
}

func (w *world) setBusy(ids ...membership.NodeID) { write(w, &w.busy, ids) }

// pass lets time pass, and waits for what happens at its end.
func pass(d time.Duration) {
	time.Sleep(d)
	synctest.Wait()
}

func (w *world) step(name string) {
	w.mu.Lock()
	w.steps = append(w.steps, name)
	w.mu.Unlock()
	if f := w.during[name]; f != nil {
		f()
	}
}

// expectSteps checks what the Cluster has done since the last call.
func (w *world) expectSteps(want ...string) {
	w.t.Helper()
	if got := read(w, &w.steps); !slices.Equal(got, want) {
		w.t.Errorf("the steps are\n%q, want\n%q", got, want)
	}
	write(w, &w.steps, nil)
}

// expectCalls checks to which owners the node sends its calls.
func (w *world) expectCalls(want ...membership.NodeID) {
	w.t.Helper()
	if got := read(w, &w.calls).Nodes(); !slices.Equal(got, want) {
		w.t.Errorf("calls go to %v, want %v", got, want)
	}
}

func (w *world) seed() uint64 { return uint64(w.cluster.Seed().Load()) }

// addCounter gives the node a counter that expires after the given time.
func (w *world) addCounter(name string, lasts time.Duration) {
	rule, err := algorithm.NewRule(limit.Spec{Algorithm: limit.TokenBucket, Limit: 1, Window: lasts})
	if err != nil {
		w.t.Fatal(err)
	}
	now := time.Now().UnixNano()
	state, _ := rule.Take(algorithm.State{}, now, 1)
	w.counters = append(w.counters, owner.Entry{Name: []byte(name), Rule: rule, State: rule.Ship(state, now)})
}

// The Roster.

func (w *world) ID() membership.NodeID      { return read(w, &w.self).ID }
func (w *world) View() *membership.View     { return read(w, &w.view) }
func (w *world) NextView() *membership.View { return read(w, &w.next) }

func (w *world) Others() members {
	return slices.DeleteFunc(slices.Clone(w.View().Members), func(m membership.Member) bool { return m.ID == w.ID() })
}

func (w *world) WithUnseen(shown members) members { return slices.Concat(shown, read(w, &w.unseen)) }

func (w *world) Update(change func(*membership.Member)) error {
	self := read(w, &w.self)
	change(&self)
	write(w, &w.self, self)
	w.step(fmt.Sprint("announce seed ", self.Seed))
	return nil
}

// The Driver.

func (w *world) Members(v membership.View) {
	all, err := ring.New(smallRing, v.Owners())
	if err != nil {
		w.t.Error(err)
	}
	write(w, &w.shown, v)
	w.cluster.Publish(all.WithZones(func(id membership.NodeID) string { return "zone of " + string(id) }))
}

func (w *world) Receive(from membership.NodeID, _ membership.BootID, _ transfer.Message) {
	w.step("receive from " + string(from))
}

func (w *world) Records() (records []transfer.Record) {
	for _, m := range read(w, &w.shown).Members {
		records = append(records, transfer.Record{ID: m.ID, Boot: m.Boot})
	}
	return records
}

func (w *world) Fingerprint() uint64 { return read(w, &w.whole).Fingerprint() }

func (w *world) Detach(change func()) *owner.Former {
	before := w.seed()
	change()
	w.step(fmt.Sprintf("detach from %d to %d", before, w.seed()))
	return nil
}

func (w *world) Carry(_ *owner.Former, locate func(*owner.Entry) (owner.ID, int)) int {
	w.step("carry")
	for i := range w.counters {
		e := &w.counters[i]
		id, partition := locate(e)
		if want := owner.Seed(w.seed()).ID(e.Name); id != want || partition != read(w, &w.whole).Partition(want.Hi) {
			w.t.Errorf("%s is not placed by the new seed", e.Name)
		}
	}
	return len(w.counters)
}

// The Router.

func (w *world) Publish(r *ring.Ring, _ membership.NodeID, peer func(membership.NodeID) forward.Peer) {
	write(w, &w.calls, r)
	write(w, &w.peer, peer)
}

func (w *world) PublishWhole(r *ring.Ring, _ func(membership.NodeID) forward.Peer) {
	write(w, &w.whole, r)
}
func (w *world) SetMoving(moving bool) { w.step(fmt.Sprint("moving ", moving)) }
func (w *world) Carried()              { w.step("carried") }

// The Pool.

type anyPeer struct{ forward.Peer }

func (w *world) Peer(membership.NodeID) forward.Peer { return anyPeer{} }

func (w *world) IsInPlace(ctx context.Context, m membership.Member, fingerprint uint64) bool {
	write(w, &w.asked, append(read(w, &w.asked), m.ID))
	isInPlace := fingerprint == w.Fingerprint() && !slices.Contains(read(w, &w.busy), m.ID)
	if f := w.during["ask "+string(m.ID)]; f != nil {
		f()
	}
	if read(w, &w.mute) {
		<-ctx.Done()
		return false
	}
	return isInPlace
}

// The Records.

func (w *world) Birth(seed uint64) (live.Birth, bool) {
	b, ok := w.births[seed]
	return b, ok
}

func (w *world) AdoptedKey(seed uint64) (live.NamingKey, bool) {
	key, ok := w.adopted[seed]
	return key, ok
}

func (w *world) FormerKeys(current [16]byte, now time.Time) (keys [][16]byte) {
	for seed, until := range w.kept {
		if key := w.births[seed].NamingKey; key != current && now.Before(until) {
			keys = append(keys, key)
		}
	}
	return keys
}

func (w *world) KeepNames(seed uint64, until time.Time) error {
	if w.writeErr == nil {
		w.kept[seed] = until
	}
	return w.writeErr
}

func (w *world) AdoptNaming(seed uint64, n live.Naming, _ time.Time) error {
	if w.writeErr == nil {
		w.adopted[seed] = n.Key
		w.step(fmt.Sprint("record key ", n.Key[0]))
	}
	return w.writeErr
}

// The Hasher.

func (w *world) LearnNames(key live.NamingKey) { w.step(fmt.Sprint("learn key ", key[0])) }

func (w *world) RehashConfigured(key live.NamingKey) ([]diff.Change, error) {
	w.step(fmt.Sprint("rehash with key ", key[0]))
	return make([]diff.Change, 1), nil
}

func (w *world) SetFormerKeys(keys [][16]byte) {
	w.formerKeys = keys
	w.step("set former keys")
}

// The Host.

func (w *world) HasServed() bool            { return read(w, &w.hasServed) }
func (w *world) InPlace() bool              { return !slices.Contains(read(w, &w.busy), w.ID()) }
func (w *world) RelocateHolds()             { w.step("relocate holds") }
func (w *world) ReloadDisk(context.Context) { w.step("reload disk") }
func (w *world) BirthChanged()              { w.step("birth changed") }

// RehashShares runs beside the other steps, so it is not among them.
func (w *world) RehashShares(seed owner.Seed, since int64) {
	if f := w.during[fmt.Sprintf("rehash shares for %d, reset since %d", seed, since)]; f != nil {
		f()
	}
}
