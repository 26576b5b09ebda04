package simkit

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/limit"
)

func TestEventsRunInOrder(t *testing.T) {
	var q Queue
	var got []string
	note := func(name string) func() {
		return func() { got = append(got, fmt.Sprint(name, " at ", q.Now)) }
	}
	q.After(25, note("last"))
	q.After(10, note("second"))
	q.After(10, func() { q.After(0, note("nested")) })
	q.After(10, note("third"))
	q.After(3, note("first"))
	q.Drain(10)
	want := []string{"first at 10", "second at 10", "third at 10", "nested at 10", "last at 30"}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestLinkLosesDuplicatesAndReorders(t *testing.T) {
	var q Queue
	var arrived []int
	copies := make([]int, 100)
	rng := rand.New(rand.NewPCG(1, 1))
	link := Link{Copies: []int{0, 1, 2}, Delays: []time.Duration{1, 5}}
	for message := range copies {
		link.Send(&q, rng, func() {
			copies[message]++
			arrived = append(arrived, message)
		})
	}
	q.Drain(1)
	if slices.Min(copies) != 0 || slices.Max(copies) != 2 || slices.IsSorted(arrived) {
		t.Errorf("messages arrived as %v", arrived)
	}
}

func TestReplayFindsAnExcess(t *testing.T) {
	const start = int64(1000 * time.Hour)
	uses := []Use{{start, 6}, {start, 4}, {start, 1}, {start + int64(time.Hour), 10}}
	for _, rule := range Rules(10, time.Minute, limit.ScopeRegion) {
		if admitted, total := Replay(rule, uses); admitted != 20 || total != 21 {
			t.Errorf("%v admits %d of %d, want 20 of 21", rule.Algorithm, admitted, total)
		}
	}
}
