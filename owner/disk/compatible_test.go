package disk

import (
	"bytes"
	"fmt"
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"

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
		rule, err := limit.NewRule(spec)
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

func addWithoutFiller(b *block, e *owner.Entry) {
	b.add(e)
	if hadCopy(e.Rule) {
		b.bytes = bytes.TrimSuffix(b.bytes, []byte(filler))
		b.count--
	}
}

func addWithCopy(b *block, e *owner.Entry) {
	addWithoutFiller(b, e)
	if hadCopy(e.Rule) {
		b.add(&owner.Entry{Name: e.Name, Rule: e.Rule.Compatible(), State: e.State})
	}
}

func TestLawBlocksOpenWithCopiesFillersOrNeither(t *testing.T) {
	writers := map[string]func(*block, *owner.Entry){"copies": addWithCopy, "fillers": (*block).add, "neither": addWithoutFiller}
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
			p := parser{place: new(owner.Place)}
			err := p.parse(b.seal(0)[blockHead:])
			if err != nil || !slices.EqualFunc(p.entries, entries, same) {
				t.Fatalf("with %s: read %+v, %v; want %+v", name, p.entries, err, entries)
			}
		}
	})
}

// This test reads a block as version 0.4.0 does. The upgrade scripts of cmd/ringlimit use the real program.
func TestLawSkippingBlindlyLosesNoCounter(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		entries := drawMixedEntries(t)
		var b block
		for i := range entries {
			b.add(&entries[i])
		}
		unread := b.bytes[countersAt:]
		nextName := func() []byte {
			var e owner.Entry
			_, rest, err := owner.CutEntry(unread, &e)
			if err != nil {
				t.Fatal(err)
			}
			unread = rest
			return e.Name
		}
		for _, want := range entries {
			if got := nextName(); !bytes.Equal(got, want.Name) {
				t.Fatalf("read %s, want %s", got, want.Name)
			}
			if want.Rule.Starts == limit.StartsFirstRequest {
				nextName()
			}
		}
	})
}
