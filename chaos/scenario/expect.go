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
}

func (c *compiler) expect(at string, e *expect) *Expect {
	made := &Expect{
		For:    c.optional(at+".for", e.For),
		Least:  c.admitted(at+".least", e.Least),
		Most:   c.admitted(at+".most", e.Most),
		Leased: c.share(at+".leased", e.Leased).Percent,
		Exact:  e.Exact,
		Free:   c.optional(at+".free", e.Free),
	}
	measures := len(e.Least)+len(e.Most) > 0 || e.Leased != "" || e.Free != ""
	switch {
	case e.Leased != "" && (made.Leased == 0 || made.Leased > 100):
		c.wrong(at+".leased", "is %q; it must be a percentage such as 90%%", e.Leased)
	case measures && e.For == "":
		c.wrong(at+".for", "is missing; say for how long to measure, such as 10s")
	case !measures && !e.Exact:
		c.wrong(at, "expects nothing; give it least, most, leased, free or exact")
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
