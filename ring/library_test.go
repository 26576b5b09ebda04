package ring

import (
	"slices"
	"sync"
	"testing"

	"github.com/buraksezer/consistent"
	"pgregory.net/rapid"

	"github.com/ringlimit/ringlimit/internal/testkit/longtest"
	"github.com/ringlimit/ringlimit/membership"
)

// fresh is the library without any of our code but the hasher.
func fresh(p Params, ids []membership.NodeID) func(part int) membership.NodeID {
	c := consistent.New(nil, consistent.Config{
		Hasher: xxhasher{}, PartitionCount: p.Partitions, ReplicationFactor: p.VirtualNodes, Load: p.Load})
	for _, id := range slices.Sorted(slices.Values(ids)) {
		c.Add(member(id))
	}
	return func(part int) membership.NodeID { return membership.NodeID(c.GetPartitionOwner(part).String()) }
}

func TestStandbyIsTheOwnerOnceTheOwnerIsGone(t *testing.T) {
	longtest.Checks(t, 20)
	rapid.Check(t, func(t *rapid.T) {
		p, ids := smallParams().Draw(t, "params"), someIDs(2).Draw(t, "ids")
		r := build(t, p, ids)
		full := fresh(p, ids)
		bereft := map[membership.NodeID]func(int) membership.NodeID{}
		for _, id := range ids {
			bereft[id] = fresh(p, without(ids, id))
		}
		for part := range p.Partitions {
			owner := r.Nodes()[r.Owner(part)]
			if want := full(part); owner != want {
				t.Fatalf("partition %d: owner %q, want %q", part, owner, want)
			}
			standby := r.Nodes()[r.Standby(part)]
			if want := bereft[owner](part); standby != want || standby == owner {
				t.Fatalf("partition %d of %q: standby %q, want %q", part, owner, standby, want)
			}
		}
	})
}

// Whatever a Builder has made before, its next ring is that of the library from nothing; with
// partitions and loads that do not divide, too, and with little room.
func TestLawRingsHaveNoPast(t *testing.T) {
	longtest.Checks(t, 15)
	rapid.Check(t, func(t *rapid.T) {
		p := Params{
			Partitions:   rapid.IntRange(30, 1100).Draw(t, "partitions"),
			VirtualNodes: rapid.IntRange(1, 60).Draw(t, "virtual nodes"),
			Load:         rapid.OneOf(rapid.Just(1.0), rapid.Float64Range(1, 1.5), rapid.Float64Range(1, 10)).Draw(t, "load"),
		}
		b, all := NewBuilder(p), ids(30)
		for range rapid.IntRange(1, 6).Draw(t, "rings") {
			some := all
			if rapid.Bool().Draw(t, "others") {
				some = rapid.Permutation(all).Draw(t, "order")[:rapid.IntRange(0, len(all)).Draw(t, "members")]
			} else {
				some = without(some, rapid.SampledFrom(all).Draw(t, "gone"))
			}
			r, err := b.Ring(some)
			if err != nil {
				t.Fatal(err)
			}
			ownerOf := fresh(p, some)
			for part := range p.Partitions {
				if i := r.Owner(part); i >= 0 && r.Nodes()[i] != ownerOf(part) || i < 0 && len(some) > 0 {
					t.Fatalf("partition %d of %d members: owner %d, want %q", part, len(some), i, ownerOf(part))
				}
			}
		}
	})
}

func TestLawSubsetsArePlacedAsByTheLibrary(t *testing.T) {
	longtest.Checks(t, 30)
	rapid.Check(t, func(t *rapid.T) {
		p := Params{
			Partitions:   rapid.IntRange(30, 1100).Draw(t, "partitions"),
			VirtualNodes: rapid.IntRange(1, 60).Draw(t, "virtual nodes"),
			Load:         rapid.OneOf(rapid.Just(1.0), rapid.Float64Range(1, 1.5), rapid.Float64Range(1, 10)).Draw(t, "load"),
		}
		all := ids(rapid.IntRange(1, 30).Draw(t, "members"))
		subset := rapid.Permutation(all).Draw(t, "order")[:rapid.IntRange(1, len(all)).Draw(t, "subset")]
		ownerOf := fresh(p, subset)
		for part, got := range build(t, p, all).OwnersAmong(append(subset, "stranger")) {
			if want := ownerOf(part); got != want {
				t.Fatalf("partition %d: owner %q, want %q", part, got, want)
			}
		}
	})
}

func TestOwnersAmongNoMembers(t *testing.T) {
	for _, members := range []int{0, 3} {
		owners := build(t, Defaults(), ids(members)).OwnersAmong([]membership.NodeID{"stranger"})
		if !slices.Equal(owners, make([]membership.NodeID, Defaults().Partitions)) {
			t.Errorf("with %d members, the owners are %q; want none", members, slices.Compact(owners))
		}
	}
}

// A late check looks up standbys. It must neither compute them nor wait for a Builder that is making the next ring.
func TestStandbysAreReadyWhileTheBuilderIsBusy(t *testing.T) {
	b := NewBuilder(Defaults())
	r, err := b.Ring(ids(6))
	if err != nil {
		t.Fatal(err)
	}
	r = r.WithCohorts(func(id membership.NodeID) int { return r.Index(id) % 2 })
	b.mu.Lock()
	defer b.mu.Unlock()
	part := 0
	allocations := testing.AllocsPerRun(r.Partitions()-1, func() {
		if r.Standby(part) == none || r.PreferredStandby(part) == none {
			t.Errorf("partition %d has no standby", part)
		}
		part++
	})
	if allocations != 0 {
		t.Errorf("a lookup allocates %v times", allocations)
	}
}

// Rings of one Builder share what the library has computed, and answer while it makes others.
func TestStandbyWhileOtherRingsAreMade(t *testing.T) {
	b, all := NewBuilder(Params{Partitions: 64, VirtualNodes: 10, Load: 1.25}), ids(6)
	shared, err := b.Ring(all)
	if err != nil {
		t.Fatal(err)
	}
	want := build(t, b.params, all)
	var goroutines sync.WaitGroup
	for i := range 4 {
		goroutines.Go(func() {
			for part := range want.Partitions() {
				if _, err := b.Ring(all[:1+(part+i)%len(all)]); err != nil {
					t.Error(err)
				}
				if got := shared.Standby(part); got != want.Standby(part) {
					t.Errorf("partition %d: standby %d, want %d", part, got, want.Standby(part))
				}
			}
		})
	}
	goroutines.Wait()
}
