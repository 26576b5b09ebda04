package live

import (
	"cmp"
	"flag"
	"fmt"
	"log/slog"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/testkit/longtest"
	"github.com/ringlimit/ringlimit/membership"
)

var deploys = flag.Int("live.seeds", 0, "how many clusters of each kind TestDeploys deploys new rules to, four times each; 0 chooses by -long")

// fleet is a cluster of followers to which rules are deployed, in virtual time. A file has a
// limit for each tier; 0: the tier is not in it.
type fleet struct {
	t     *testing.T
	kind  fleetKind
	rng   *rand.Rand
	now   time.Time
	nodes []*replica
	names int
	log   strings.Builder

	want    tierFile // what is to be in force, by files and by API
	outcome outcome
}

// fleetKind says how a node comes back: under its name, and with its data directory, or not.
type fleetKind struct{ names, dirs bool }

// outcome is what went wrong, and how many seconds the slowest deploy took after its last start.
type outcome struct{ never, lost, takenBack, slowest int }

// tierFile has the limits of tiers t0, t1, …
type tierFile [6]int

func (f tierFile) set(t testing.TB) *rules.Set {
	tiers := map[string]int{}
	for i, n := range f {
		if n > 0 {
			tiers[fmt.Sprint("t", i)] = n
		}
	}
	return file(t, tiers)
}

// replica is one of its nodes.
type replica struct {
	*follower
	self     membership.Member
	file     tierFile
	up       bool
	released bool                                    // it runs the version that knows of no files
	knows    []membership.NodeID                     // in its data directory
	heard    map[membership.NodeID]membership.Member // Seq is when it said so
}

func (f *fleet) say(format string, args ...any) {
	fmt.Fprintf(&f.log, "%s "+format+"\n", append([]any{f.now.Format("15:04:05")}, args...)...)
}

// word is what the replica says of itself now.
func (r *replica) word() membership.Member {
	m, is := r.self, r.store.Summary()
	m.Rules = membership.RulesSummary{Version: is.Version, Digest: is.Digest}
	if !r.released {
		m.Rules.File = r.follower.file.Load()
	}
	return m
}

func (f *fleet) up() (up []*replica) {
	for _, r := range f.nodes {
		if r.up {
			up = append(up, r)
		}
	}
	return up
}

func (f *fleet) any() *replica {
	up := f.up()
	return up[f.rng.IntN(len(up))]
}

// listen brings r the words of the others; one in four comes later. Then it gets their rules,
// unless that takes longer, and with them whose they are.
func (f *fleet) listen(r *replica) {
	heard := map[membership.NodeID]membership.Member{}
	for _, other := range f.up() {
		m := other.word()
		m.Seq = uint64(f.now.Unix())
		if old, ok := r.heard[m.ID]; ok && old.Boot == m.Boot && other != r && f.rng.IntN(4) == 0 {
			m = old
		}
		heard[m.ID] = m
	}
	for _, other := range f.up() {
		if f.rng.IntN(4) == 0 || other.store.Summary() == r.store.Summary() {
			continue
		}
		copyAll(f.t, r.store, other.store)
		for id, m := range other.heard {
			if is, ok := heard[id]; ok && is.Seq < m.Seq {
				heard[id] = m
			}
		}
	}
	r.heard = heard
	r.hear(f.now, slices.Collect(maps.Values(heard)))
}

// start runs a replica with this file.
func (f *fleet) start(r *replica, with tierFile) {
	if !f.kind.names || r.self.ID == "" {
		f.names++
		r.self.ID = membership.NodeID(fmt.Sprint("n", f.names))
	}
	f.say("start %s with %v", r.self.ID, with)
	store, set := NewStore(string(r.self.ID)), with.set(f.t)
	if f.kind.dirs && r.follower != nil {
		copyAll(f.t, store, r.store)
	} else {
		r.knows = nil
	}
	for _, other := range f.up() { // the cluster's rules come first
		copyAll(f.t, store, other.store)
	}
	f.initialize(store, set, r.released)
	r.follower = newFollower(store, set, newVotes(f.now, r.knows), slog.New(slog.DiscardHandler))
	r.file, r.up, r.self.Boot = with, true, membership.BootID(f.now.UnixNano())
	f.listen(r)
}

func (f *fleet) initialize(s *Store, set *rules.Set, released bool) {
	var err error
	if !released {
		_, err = s.Initialize(set, Birth{})
	} else if s.Empty() {
		var initial []Entry
		for name, body := range set.Entities() {
			initial = append(initial, initialEntry(name, body))
		}
		_, _, err = s.Merge(initial)
	}
	if err != nil {
		f.t.Fatal(err)
	}
}

// stop ends a replica. In order: while it gives its counters away, the others hear of its rules.
func (f *fleet) stop(r *replica, inOrder bool) {
	f.say("stop %s, in order: %v", r.self.ID, inOrder)
	r.knows = nil
	for _, other := range f.up() {
		r.knows = append(r.knows, other.self.ID)
		if inOrder && other != r {
			copyAll(f.t, other.store, r.store)
			other.heard[r.self.ID] = r.word()
			other.hear(f.now, slices.Collect(maps.Values(other.heard)))
		}
	}
	r.up = false
}

// second lets one pass.
func (f *fleet) second() {
	f.now = f.now.Add(time.Second)
	for _, r := range f.up() {
		f.listen(r)
		if r.released {
			continue
		}
		for _, c := range r.look(f.now, r.word()) {
			f.say("%s applies %v: %s", r.self.ID, r.file, c)
		}
	}
}

func limitOf(s *Store, tier int) int {
	body, _ := s.Rules().TierJSON(fmt.Sprint("t", tier))
	var limit int
	_, at, _ := strings.Cut(string(body), `"limit":`)
	_, _ = fmt.Sscanf(at, "%d", &limit)
	return limit
}

// have says at how many of the nodes that are up a tier has this limit.
func (f *fleet) have(tier, limit int) (n int) {
	for _, r := range f.up() {
		if limitOf(r.store, tier) == limit {
			n++
		}
	}
	return n
}

// put is a change by API.
func (f *fleet) put(tier int) {
	at := f.any()
	f.want[tier] = 2000 + f.rng.IntN(1000)
	f.say("t%d is put to %d at %s", tier, f.want[tier], at.self.ID)
	put(f.t, at.store, rules.EntityName{Kind: rules.TierEntity, Name: fmt.Sprint("t", tier)}, limits(f.want[tier]))
	for range 10 {
		f.second()
	}
}

// deploy is new rules on their way.
type deploy struct {
	*fleet
	next    tierFile
	changed map[int]bool // tiers
	inForce map[int]bool // of those
}

// wait lets some seconds pass, and sees whether anything is taken back.
func (d *deploy) wait(seconds int) {
	for range seconds {
		d.second()
		for tier := range d.changed {
			switch d.have(tier, d.next[tier]) {
			case len(d.up()):
				d.inForce[tier] = true
			case 0:
				if d.inForce[tier] {
					d.outcome.takenBack++
					d.say("TAKEN BACK: t%d", tier)
				}
				d.inForce[tier] = false
			}
		}
	}
}

// replace gives one node the next file: it changes under the node, or the node restarts, or
// another comes for it.
func (d *deploy) replace(i int, underIt bool) {
	r := d.nodes[i]
	switch {
	case underIt && !r.released:
		d.configure(r, &d.next)
	case d.kind.names:
		d.stop(r, true)
		d.wait(1 + d.rng.IntN(20))
		r.released = false
		d.start(r, d.next)
	default:
		next := &replica{}
		d.start(next, d.next)
		d.nodes = append(d.nodes, next)
		d.wait(d.rng.IntN(20))
		d.stop(r, true)
		d.nodes = slices.Delete(d.nodes, i, i+1)
		d.nodes = slices.Insert(d.nodes[:len(d.nodes)-1], i, next)
	}
}

// configure changes the file under a node. nil: it is broken.
func (d *deploy) configure(r *replica, to *tierFile) {
	var set *rules.Set
	if to != nil {
		r.file, set = *to, to.set(d.t)
	}
	d.say("the file of %s is now %v", r.self.ID, to)
	if _, err := r.follower.configure(set); err != nil {
		d.t.Fatal(err)
	}
}

// disturb has something happen to any node in the middle of a deploy.
func (d *deploy) disturb() {
	r := d.any()
	switch d.rng.IntN(6) {
	case 0:
		if tier := d.rng.IntN(len(d.next)); !d.changed[tier] {
			d.put(tier)
		}
	case 1:
		if !r.released {
			d.configure(r, nil)
			d.wait(d.rng.IntN(20))
			d.configure(r, &r.file)
		}
	default: // it restarts with the file that it has
		d.stop(r, d.rng.IntN(2) == 0)
		if len(d.up()) > 0 {
			d.wait(1 + d.rng.IntN(40))
		}
		d.start(r, r.file)
	}
	d.wait(d.rng.IntN(20))
}

// deploy brings all nodes the next file, and sees what comes of it. upgrade: they ran the
// version that knows of no files, and so nothing is to change.
func (f *fleet) deploy(was, next tierFile, upgrade bool) {
	f.say("DEPLOY %v -> %v", was, next)
	d := &deploy{f, next, map[int]bool{}, map[int]bool{}}
	for tier := range next {
		if next[tier] != was[tier] && !upgrade {
			d.changed[tier], f.want[tier] = true, next[tier]
		}
	}
	underThem := f.rng.IntN(3) == 0
	for i := range f.nodes {
		d.replace(i, underThem)
		d.wait(f.rng.IntN(20))
		for range f.rng.IntN(4) {
			d.disturb()
		}
	}
	isIn := func() bool {
		for tier := range d.changed {
			if d.have(tier, next[tier]) < len(f.nodes) {
				return false
			}
		}
		return true
	}
	took := 0
	for ; !isIn() && took < 300; took++ {
		d.wait(1)
	}
	f.outcome.slowest = max(f.outcome.slowest, took)
	d.wait(100)
	for tier, want := range f.want {
		if f.have(tier, want) == len(f.nodes) {
			continue
		}
		f.say("WRONG: t%d is %d, want %d", tier, limitOf(f.nodes[0].store, tier), want)
		if d.changed[tier] {
			f.outcome.never++
		} else {
			f.outcome.lost++
		}
	}
}

// edited is a file after this one: with other limits, sometimes without a tier; or one of those
// before.
func (f *fleet) edited(files []tierFile) tierFile {
	if f.rng.IntN(4) == 0 {
		return files[f.rng.IntN(len(files))]
	}
	next := files[len(files)-1]
	for range 1 + f.rng.IntN(2) {
		next[f.rng.IntN(len(next))] = 1000 + f.rng.IntN(1000)
	}
	if tier := f.rng.IntN(len(next)); f.rng.IntN(4) == 0 {
		next[tier] = 0
	}
	return next
}

// Rules that are deployed take effect, whoever restarts meanwhile; nobody takes them back, and
// nothing that somebody changed by API is lost, unless they change that very tier.
func TestDeploys(t *testing.T) {
	seeds := cmp.Or(*deploys, longtest.Size(2, 6))
	for _, c := range []struct {
		name   string
		kind   fleetKind
		within int // seconds
	}{
		{"names and data directories stay", fleetKind{names: true, dirs: true}, 20},
		{"names stay", fleetKind{names: true}, 70},
		{"other names each time", fleetKind{}, 70},
	} {
		t.Run(c.name, func(t *testing.T) {
			slowest := 0
			for seed := range seeds {
				f := &fleet{t: t, kind: c.kind, rng: rand.New(rand.NewPCG(uint64(seed), 3)), now: time.Unix(1e9, 0)}
				f.play(seed%2 == 1)
				if slowest = max(slowest, f.outcome.slowest); f.outcome != (outcome{slowest: f.outcome.slowest}) || slowest > c.within {
					t.Fatalf("seed %d: %+v\n%s", seed, f.outcome, f.log.String())
				}
			}
			t.Logf("in force at most %d s after the last start", slowest)
		})
	}
}

func (f *fleet) play(upgrade bool) {
	files := []tierFile{{100, 101, 102, 103, 104}}
	f.want = files[0]
	for range 2 + f.rng.IntN(4) {
		f.nodes = append(f.nodes, &replica{released: upgrade})
		f.start(f.nodes[len(f.nodes)-1], files[0])
		f.second()
	}
	for range 4 {
		f.put(f.rng.IntN(len(f.want)))
		next := f.edited(files)
		f.deploy(files[len(files)-1], next, upgrade)
		files, upgrade = append(files, next), false
	}
}

// What changed in the file of a running node outlives that node, though the others still have the
// file from before: nobody has brought that anew. One that does takes the change back.
func TestChangesOutliveTheNodeThatBroughtThem(t *testing.T) {
	before, after := tierFile{100, 101, 102}, tierFile{200, 101, 0, 103}
	f := &fleet{t: t, kind: fleetKind{names: true, dirs: true}, rng: rand.New(rand.NewPCG(1, 4)), now: time.Unix(1e9, 0)}
	for range 3 {
		f.nodes = append(f.nodes, &replica{})
		f.start(f.nodes[len(f.nodes)-1], before)
	}
	d := &deploy{fleet: f}
	have := func(want tierFile) {
		t.Helper()
		d.wait(200)
		for tier, limit := range want {
			if f.have(tier, limit) != len(f.up()) {
				t.Errorf("t%d is not %d\n%s", tier, limit, f.log.String())
			}
		}
	}
	have(before)
	d.configure(f.nodes[0], &after)
	have(after)
	f.stop(f.nodes[0], false)
	have(after)
	f.start(f.nodes[0], before)
	have(before)
}
