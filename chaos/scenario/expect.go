package scenario

import (
	"maps"
	"slices"
	"time"
)

// Expect waits, and has bounds for that stretch of the run alone.
type Expect struct {
	For time.Duration
	// Least and Most bound what the first key is admitted, of its limit: by the name of a region, or Everywhere.
	Least, Most map[string]Share
	Leased      float64       // percent of the checks at nodes that do not own their key which leases decide, at least
	Exact       bool          // no key so far was admitted beyond A, whatever the bounds of the whole run excuse
	Free        time.Duration // as Bounds.Free, of the refusals meanwhile

	Unanswered  *Share        // of the checks that begin meanwhile; nil: not judged
	OwnedWithin time.Duration // from then on, a majority of the nodes has an owner for every key
	RingChanges *int          // how often the number of owners may change at a majority of the nodes; nil: not judged
}

func (c *compiler) expect(at string, e *expect) *Expect {
	made := &Expect{
		For:    c.optional(at+".for", e.For),
		Least:  c.admitted(at+".least", e.Least),
		Most:   c.admitted(at+".most", e.Most),
		Leased: c.share(at+".leased", e.Leased).Percent,
		Exact:  e.Exact,
		Free:   c.optional(at+".free", e.Free),

		OwnedWithin: c.optional(at+".owned_within", e.OwnedWithin),
		RingChanges: e.RingChanges,
	}
	if e.RingChanges != nil {
		c.number(at+".ring_changes", *e.RingChanges, 0, maxTimes)
	}
	if e.Unanswered != "" {
		made.Unanswered = new(c.share(at+".unanswered", e.Unanswered))
	}
	measures := made.Unanswered != nil || len(e.Least)+len(e.Most) > 0 || e.Leased != "" || e.Free != "" || e.OwnedWithin != "" || e.RingChanges != nil
	switch {
	case e.Leased != "" && (made.Leased == 0 || made.Leased > 100):
		c.wrong(at+".leased", "is %q; it must be a percentage such as 90%%", e.Leased)
	case made.Unanswered != nil && made.Unanswered.Unbounded:
		c.wrong(at+".unanswered", "is no bound; leave it out")
	case measures && e.For == "":
		c.wrong(at+".for", "is missing; say for how long to measure, such as 10s")
	case made.OwnedWithin > 0 && made.OwnedWithin >= made.For:
		c.wrong(at+".owned_within", "must be shorter than for (%v), or it could never be exceeded", made.For)
	case !measures && !e.Exact:
		c.wrong(at, "expects nothing; give it least, most, leased, free, unanswered, owned_within, ring_changes or exact")
	}
	return made
}

func (c *compiler) admitted(at string, texts map[string]string) map[string]Share {
	shares := map[string]Share{}
	for _, name := range slices.Sorted(maps.Keys(texts)) {
		c.region(at, name, Everywhere)
		if shares[name] = c.share(at+"."+name, texts[name]); shares[name].Unbounded {
			c.wrong(at+"."+name, "is no bound; leave it out")
		}
	}
	return shares
}
