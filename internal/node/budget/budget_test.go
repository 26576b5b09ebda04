package budget

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
	"github.com/ringlimit/ringlimit/membership"
	"github.com/ringlimit/ringlimit/owner"
	"github.com/ringlimit/ringlimit/ring"
)

// zonesOf returns a zone for each letter, and no zone for a dot.
func zonesOf(letters string) []string {
	zones := strings.Split(letters, "")
	for i := range zones {
		zones[i] = strings.Trim(zones[i], ".")
	}
	return zones
}

func TestForwarderHasMoreRoomForReports(t *testing.T) {
	for memory, want := range map[int64]int64{16 << 20: 8 << 20, 128 << 20: 32 << 20, 1 << 30: 32 << 20, 2 << 30: 64 << 20} {
		if got := Divide(memory).ForForwarder().Reports; got < want*9/10 || got > want {
			t.Errorf("with %d bytes, reports get %d, want about %d", memory, got, want)
		}
	}
}

// The manual's table follows from these figures.
func TestPartitionsAfterFailure(t *testing.T) {
	for letters, want := range map[string]int{
		"": 100, ".": 100, "..": 100, "...": 100, "abc": 100, "aabb": 100, "aaaaab": 100,
		"....": 82, "aaaa": 82, "......": 50, "aaaaa.": 50, "..........": 29, strings.Repeat(".", 20): 15,
		"aabbcc": 62, "aaabbbccc": 43, "aaabbb": 82,
	} {
		const partitions = 1024
		got := partitionsFor(shapeOf(zonesOf(letters)).shareAfterFailure(), partitions)
		if percent := (100*got + partitions - 1) / partitions; percent != want {
			t.Errorf("%q: %d%% of the partitions, want %d%%", letters, percent, want)
		}
	}
}

// cluster has the zone of each owner.
type cluster map[membership.NodeID]string

// copies returns the partitions that each node owns or replicates, once the nodes that fail are gone.
func (c cluster) copies(t *testing.T, b *ring.Builder, fails func(membership.NodeID) bool) map[membership.NodeID][]int {
	t.Helper()
	var ids []membership.NodeID
	for id := range c {
		if !fails(id) {
			ids = append(ids, id)
		}
	}
	r, err := b.Ring(ids)
	if err != nil {
		t.Fatal(err)
	}
	r = r.WithZones(func(id membership.NodeID) string { return c[id] })
	copies := map[membership.NodeID][]int{}
	for p := range r.Partitions() {
		for _, i := range []int{r.Owner(p), r.Standby(p)} {
			if i >= 0 {
				copies[r.Nodes()[i]] = append(copies[r.Nodes()[i]], p)
			}
		}
	}
	return copies
}

// mostAfterFailure returns the most partitions that a node has if any node or zone fails, and if it keeps its
// former copies meanwhile. The same applies when that node or zone joins.
func (c cluster) mostAfterFailure(t *testing.T) (most int) {
	t.Helper()
	b := ring.NewBuilder(ring.Defaults())
	before := c.copies(t, b, func(membership.NodeID) bool { return false })
	fail := func(fails func(membership.NodeID) bool) {
		for id, after := range c.copies(t, b, fails) {
			both := slices.Concat(before[id], after)
			slices.Sort(both)
			most = max(most, len(slices.Compact(both)))
		}
	}
	failedZones := map[string]bool{"": true}
	for failed, zone := range c {
		fail(func(id membership.NodeID) bool { return id == failed })
		if !failedZones[zone] {
			failedZones[zone] = true
			fail(func(id membership.NodeID) bool { return c[id] == zone })
		}
	}
	return most
}

func TestReserveCoversRealRings(t *testing.T) {
	for _, letters := range []string{"...", "....", ".....", "aaaaa", "aab", "aabbc", "aabbcc", "aaabbb", "abcd."} {
		zones := zonesOf(letters)
		c := cluster{}
		for i, zone := range zones {
			c[membership.NodeID(fmt.Sprint("ringlimit-", i))] = zone
		}
		reserved := partitionsFor(shapeOf(zones).shareAfterFailure(), ring.Defaults().Partitions)
		if needed := c.mostAfterFailure(t); needed > reserved || needed < reserved*3/4 {
			t.Errorf("%q: there is room for %d partitions, and a node needs %d", letters, reserved, needed)
		}
	}
}

func TestPlannerUsesTheReserveForAWhile(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		const partitions = 1024
		table := make(chan owner.Reserve, 1)
		planner := NewPlanner(partitions, func(r owner.Reserve) { table <- r })
		ctx, cancel := context.WithCancel(t.Context())
		var running sync.WaitGroup
		running.Go(func() { planner.Run(ctx) })
		defer running.Wait()
		defer cancel()

		for i, step := range []struct {
			wait    time.Duration
			owners  int
			roomFor float64 // the table has room for a cluster of so many nodes
		}{
			{0, 1, 2},
			{0, 8, 7},
			{time.Hour, 7, 7}, // a node restarts
			{grace - 1, 8, 7},
			{time.Hour, 7, 7}, // a node fails
			{grace - 1, 7, 7},
			{1, 7, 6},
			{0, 4, 4}, // more nodes fail than there was room for
			{grace, 4, 3},
		} {
			time.Sleep(step.wait)
			synctest.Wait()
			if len(table) == 0 {
				planner.SetOwners(make([]string, step.owners), 1)
			}
			got := <-table
			want := owner.Reserve{Owned: partitions / step.owners, Most: partitionsFor(2/step.roomFor, partitions)}
			if got != want {
				t.Fatalf("step %d: got %+v, want %+v", i, got, want)
			}
		}
	})
}
