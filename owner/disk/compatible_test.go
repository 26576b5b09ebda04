package disk

import (
	"bytes"
	"fmt"
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/owner"
)

// drawMixedEntries returns counters with different names. Some have a rule that used to get a second copy, some have
// the rule of such a copy, and some have a mark.
func drawMixedEntries(t *rapid.T) []owner.Entry {
	specs := []limit.Spec{
		{Algorithm: limit.FixedWindow, Limit: 5, Window: time.Hour, Starts: limit.StartsFirstRequest},
		{Algorithm: limit.FixedWindow, Limit: 5, Window: time.Hour},
		{Algorithm: limit.TokenBucket, Limit: 5, Window: time.Hour},
	}
	var entries []owner.Entry
	for i, spec := range rapid.SliceOfN(rapid.SampledFrom(specs), 1, 8).Draw(t, "rules") {
		rule, err := algorithm.NewRule(spec)
		if err != nil {
			t.Fatal(err)
		}
		e := owner.Entry{Name: fmt.Append(nil, "client-", i), Rule: rule}
		e.State.B = 1
		e.Mark.Returned = rapid.Int64Range(0, 2).Draw(t, "refunded")
		entries = append(entries, e)
	}
	return entries
}

// addWithFiller writes a counter as version 0.5.0 does.
func addWithFiller(b *block, e *owner.Entry) {
	const filler = "\x01-" + // a name of one byte
		"\x00\x00\x00\x00\x00\x00\x00\x00" + // the rule ID 0
		"\x00" // an empty state
	b.add(e)
	if hadCopy(e.Rule) {
		b.bytes = append(b.bytes, filler...)
		b.count++
	}
}

// addWithCopy writes a counter as versions 0.3.0 and 0.4.0 do.
func addWithCopy(b *block, e *owner.Entry) {
	b.add(e)
	if hadCopy(e.Rule) {
		b.add(&owner.Entry{Name: e.Name, Rule: e.Rule.Compatible(), State: e.State})
	}
}

func TestLawBlocksOpenWithCopiesFillersOrNeither(t *testing.T) {
	writers := map[string]func(*block, *owner.Entry){"copies": addWithCopy, "fillers": addWithFiller, "neither": (*block).add}
	same := func(a, b owner.Entry) bool {
		return bytes.Equal(a.Name, b.Name) && a.Rule.ID() == b.Rule.ID() && a.State.B == b.State.B && a.Mark == b.Mark
	}
	rapid.Check(t, func(t *rapid.T) {
		entries := drawMixedEntries(t)
		for name, add := range writers {
			var b block
			for i := range entries {
				add(&b, &entries[i])
			}
			p := parser{seed: new(owner.SharedSeed)}
			err := p.parse(b.seal(0)[blockHead:])
			if err != nil || !slices.EqualFunc(p.entries, entries, same) {
				t.Fatalf("with %s: read %+v, %v; want %+v", name, p.entries, err, entries)
			}
		}
	})
}
