package algorithm

import (
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/ringlimit/ringlimit/limit"
)

// reader is a client that spreads what remains evenly over the effective window. It reads that
// from a header, in whole seconds and at least one. It reads the header again after each
// request, or when it has used what remained.
type reader struct {
	rule     *Rule
	share    *Rule // the rule that decides: the whole, or a share while other nodes cannot be reached
	state    State
	verdict  limit.Verdict
	now      int64
	hop      int64 // between the decision and the header
	eachTime bool
}

func (c *reader) take(cost int64) {
	c.state, c.verdict = c.share.Take(c.state, c.now, cost)
	c.verdict.Rule = c.rule.Public()
}

// next uses one unit, or what remains, and returns how much that was; false: it was refused.
func (c *reader) next() (used int64, ok bool) {
	window := EffectiveWindow(&c.verdict, c.now+c.hop)
	seconds := max(1, int64((window+time.Second-1)/time.Second))
	from, n := c.now+c.hop, max(1, c.verdict.Remaining)
	for used < n {
		used++
		step, _ := mulDiv(uint64(used), uint64(seconds*int64(time.Second)), uint64(n))
		c.now = from + int64(step) + 1
		if c.take(1); !c.verdict.Allowed || c.eachTime {
			break
		}
	}
	return used, c.verdict.Allowed
}

func drawPaceable(t *rapid.T) *Rule {
	spec := limit.Spec{
		Algorithm: rapid.SampledFrom([]limit.Algorithm{limit.TokenBucket, limit.LeakyBucket, limit.FixedWindow, limit.SlidingWindowLog, limit.SlidingWindowCounter}).Draw(t, "algorithm"),
		Limit:     rapid.OneOf(rapid.Int64Range(1, 10), rapid.Int64Range(1, 300)).Draw(t, "limit"),
		Window:    time.Duration(rapid.Int64Range(1, 86400).Draw(t, "seconds")) * time.Second,
	}
	switch spec.Algorithm {
	case limit.TokenBucket, limit.LeakyBucket:
		spec.Burst = rapid.Int64Range(0, 2*spec.Limit).Draw(t, "burst")
	case limit.FixedWindow:
		if spec.Calendar = limit.Calendar(rapid.IntRange(0, int(limit.CalendarMonth)).Draw(t, "calendar")); spec.Calendar != limit.NoCalendar {
			spec.Window, spec.Timezone = 0, rapid.SampledFrom([]string{"", "Europe/Berlin", "America/Sao_Paulo"}).Draw(t, "zone")
		}
	}
	rule, err := NewRule(spec)
	if err != nil {
		t.Fatal(err)
	}
	return rule
}

// A client that follows the effective window is never refused, whatever it had used before, and
// gets a fair part of the limit in the long run.
func TestWhoKeepsToTheEffectiveWindowIsNeverRefused(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		c := &reader{rule: drawPaceable(t), eachTime: rapid.Bool().Draw(t, "each time")}
		if c.share = c.rule.Share(rapid.IntRange(1, 5).Draw(t, "nodes")); c.share.Capacity() == 0 {
			t.Skip("it denies all")
		}
		window := max(c.rule.WindowSeconds(0), 1) * int64(time.Second)
		c.now = 1_700_000_000_000_000_000 + rapid.Int64Range(0, window).Draw(t, "begin")
		c.hop = rapid.Int64Range(0, int64(time.Millisecond)).Draw(t, "hop")
		c.take(rapid.Int64Range(1, c.share.Capacity()).Draw(t, "used before"))

		const windows = 20
		begin, used := c.now, int64(0)
		for c.now < begin+windows*window {
			n, ok := c.next()
			if !ok {
				t.Fatalf("refused for %v after %d, %v after the beginning", c.verdict.RetryAfter, used, time.Duration(c.now-begin))
			}
			used += n
		}
		// Whole seconds cannot express more than the capacity a second, and rounding costs up
		// to half of the rest.
		allowed := min(float64(c.share.Limit)/float64(window), float64(c.share.Capacity())/float64(time.Second)) * float64(c.now-begin)
		if share := float64(used) / allowed; share < 0.3 {
			t.Errorf("used %d of %.0f: %.2f", used, allowed, share)
		}
	})
}

// A client of a bucket may keep the same pace for as long as it likes.
func TestABucketKeepsUpWithItsEffectiveWindow(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		rule := drawPaceable(t)
		if rule.Algorithm != limit.TokenBucket && rule.Algorithm != limit.LeakyBucket {
			t.Skip("it is none")
		}
		s, v := rule.Take(State{}, start, rapid.Int64Range(1, rule.Capacity()).Draw(t, "used before"))
		v.Rule = rule.Public()
		window, left, now := EffectiveWindow(&v, start), max(1, v.Remaining), start
		for i := range 4 * rule.Capacity() {
			now += int64(window)/left + 1
			if s, v = rule.Take(s, now, 1); !v.Allowed {
				t.Fatalf("told %d in %v, and refused after %d", left, window, i)
			}
		}
	})
}

// All verdicts of one window that is aligned to the clock return the same end, however late the
// client reads them.
func TestOneWindowHasOneEnd(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		spec := limit.Spec{Algorithm: rapid.SampledFrom([]limit.Algorithm{limit.FixedWindow, limit.SlidingWindowCounter}).Draw(t, "algorithm"), Limit: 3}
		if spec.Algorithm == limit.FixedWindow {
			spec.Calendar = limit.Calendar(rapid.IntRange(0, int(limit.CalendarMonth)).Draw(t, "calendar"))
		}
		if spec.Calendar == limit.NoCalendar {
			spec.Window = time.Duration(rapid.Int64Range(200, 86400_000).Draw(t, "ms")) * time.Millisecond
		} else {
			spec.Timezone = rapid.SampledFrom([]string{"", "Europe/Berlin", "America/Sao_Paulo", "Asia/Kathmandu"}).Draw(t, "zone")
		}
		rule, err := NewRule(spec)
		if err != nil {
			t.Fatal(err)
		}
		begin, end := rule.alignedWindow(1_700_000_000_000_000_000 + rapid.Int64Range(0, 1e17).Draw(t, "window"))
		length := end - begin
		var s State
		var ends []int64
		for _, part := range rapid.SliceOfN(rapid.Int64Range(0, length-1), 1, 8).Draw(t, "moments") {
			now := max(begin+part, s.A) // some are read before others that were decided earlier
			var v limit.Verdict
			s, v = rule.Take(s, now, 1)
			v.Rule = rule.Public()
			ends = append(ends, ResetAt(&v, now+rapid.Int64Range(0, 40e6).Draw(t, "hop")))
		}
		if spec.Algorithm == limit.SlidingWindowCounter {
			end += length // what was taken in a window counts, less and less, in the next one
		}
		for _, at := range ends {
			if at != end {
				t.Errorf("the ends of one window are told as %v, want all %v", ends, end)
			}
		}
	})
}
