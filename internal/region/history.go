package region

import (
	"encoding/json"
	"errors"
	"maps"
	"slices"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/rules/match"
	"github.com/ringlimit/ringlimit/limit"
)

// History is the lists of regions that a cluster has had. Regions get a new list at different times, so each
// takes the smallest part that any of its lists gives it, and forgets a list only when all others have said that
// they have the same latest one, and what was charged until then counts no more. So there is always one list by
// which no region has more than its part.
//
// All times are Unix nanoseconds; 0 stands for "always" as a beginning, and for "not yet" as an end.
type History struct {
	Region string `json:"region"`
	Eras   []Era  `json:"eras"` // the latest last; one at least
	// New says that the cluster has not yet agreed with all others. It cannot know which lists they had before it
	// came, and takes theirs for its own.
	New bool `json:"new,omitempty"`
	// Alone is until when the cluster counted by itself, with the whole of each limit; 0: it never did.
	Alone int64 `json:"alone,omitempty"`
}

// Era is one list.
type Era struct {
	Weights map[string]int64 `json:"weights"`
	Since   int64            `json:"since,omitempty"` // all nodes of the cluster have had it
	Until   int64            `json:"until,omitempty"` // all regions have had a later one
}

// mostEras is how many lists are remembered that all regions have left behind.
const mostEras = 32

// maxEras bounds all lists of a history.
const maxEras = 8 * mostEras

var errHistory = errors.New("is not a region history")

// parseHistory returns nil for an empty text.
func parseHistory(text []byte) (*History, error) {
	if len(text) == 0 {
		return nil, nil
	}
	h := new(History)
	if err := json.Unmarshal(text, h); err != nil || len(h.Eras) == 0 || len(h.Eras) > maxEras {
		return nil, errHistory
	}
	for _, e := range h.Eras {
		weights := slices.Collect(maps.Values(e.Weights))
		if len(weights) == 0 || len(weights) > rules.MaxRegions || slices.Min(weights) < 1 || slices.Max(weights) > rules.MaxWeight {
			return nil, errHistory
		}
	}
	return h, nil
}

func (h *History) encode() []byte {
	if h == nil {
		return nil
	}
	text, _ := json.Marshal(h) // cannot fail: it has only numbers and strings
	return text
}

func (h *History) latest() *Era { return &h.Eras[len(h.Eras)-1] }

func (h *History) has(weights map[string]int64) bool { return maps.Equal(h.latest().Weights, weights) }

func (h *History) clone() *History { return &History{h.Region, slices.Clone(h.Eras), h.New, h.Alone} }

// begin returns the history of a cluster that has none.
func begin(region string, weights map[string]int64) *History {
	return &History{Region: region, Eras: []Era{{Weights: weights}}, New: true}
}

// with returns the history in which these weights are the latest.
func (h *History) with(now int64, weights map[string]int64) *History {
	if h.has(weights) {
		return h
	}
	next := h.clone()
	if next.Eras = append(next.Eras, Era{Weights: weights, Since: now}); len(next.Eras) > maxEras {
		next.Eras = slices.Delete(next.Eras, maxEras/2, maxEras/2+1) // a region that is silent for so long has an early one
	}
	return next
}

// shifted returns another region's history by a clock that is so far ahead of theirs.
func (h *History) shifted(by int64) *History {
	next := h.clone()
	times := []*int64{&next.Alone}
	for i := range next.Eras {
		times = append(times, &next.Eras[i].Since, &next.Eras[i].Until)
	}
	for _, at := range times {
		if *at != 0 {
			*at = max(1, *at+by)
		}
	}
	return next
}

// Part returns what the region has of a global rule now. A fixed window keeps the part with which it began.
func (h *History) Part(now int64, rule *algorithm.Rule) limit.Part {
	part := limit.Part{Limit: rule.Limit, Capacity: rule.Capacity()}
	for _, e := range h.counting(now, rule) {
		by := match.PartOf(rule, h.Region, e.Weights)
		part = limit.Part{Limit: min(part.Limit, by.Limit), Capacity: min(part.Capacity, by.Capacity)}
	}
	return part
}

// oldestPart returns the region's part by the oldest list that still counts. The other regions leave it that much.
func (h *History) oldestPart(now int64, rule *algorithm.Rule) limit.Part {
	eras := h.counting(now, rule)
	if len(eras) == 0 {
		return h.Part(now, rule)
	}
	return match.PartOf(rule, h.Region, eras[0].Weights)
}

// counting returns the lists that bound the region's part of a rule now, the oldest first.
func (h *History) counting(now int64, rule *algorithm.Rule) (eras []Era) {
	since := rule.CountsSince(now)
	if rule.Algorithm == limit.FixedWindow {
		now = since
	} else { // what was lent under an earlier list can be spent for as long as a lease lasts
		since -= algorithm.LeaseTicks * int64(rule.RegionTick())
	}
	for i, e := range h.Eras {
		if (e.Since <= now || i == 0) && (e.Until == 0 || e.Until > since) {
			eras = append(eras, e)
		}
	}
	return eras
}

// changing reports whether the region still counts by an earlier list than the latest.
func (h *History) changing() bool {
	return slices.ContainsFunc(h.Eras[:len(h.Eras)-1], func(e Era) bool { return e.Until == 0 })
}

// waitsFor names the other regions that have a part by a list that is in force, and have not said that they have
// the latest. heard has the histories that they have told since this one has that list.
func (h *History) waitsFor(heard map[string]*History) []string {
	names := map[string]bool{}
	for _, e := range h.Eras {
		for name := range e.Weights {
			if theirs := heard[name]; e.Until == 0 && name != h.Region && (theirs == nil || !theirs.has(h.latest().Weights)) {
				names[name] = true
			}
		}
	}
	return slices.Sorted(maps.Keys(names))
}

// after returns the history that follows from what was heard. The operator speaks for regions that are gone.
func (h *History) after(now int64, heard map[string]*History, gone func(region string) bool) *History {
	if !h.New && !h.changing() {
		return h
	}
	next := h.clone()
	agreed := max(1, h.latest().Since)
	for _, name := range slices.Sorted(maps.Keys(heard)) {
		if agreed = max(agreed, heard[name].latest().Since); h.New {
			next.adopt(heard[name])
		}
	}
	for _, name := range next.waitsFor(heard) {
		if agreed = now; !gone(name) {
			return next
		}
	}
	next.New = false
	for i := range next.Eras[:len(next.Eras)-1] {
		if e := &next.Eras[i]; e.Until == 0 {
			e.Until = min(agreed, now)
		}
	}
	next.Eras = next.Eras[max(0, len(next.Eras)-1-mostEras):]
	return next
}

// adopt takes the lists of another region for earlier ones of this. Two clusters that have both counted alone
// go on with their parts: what they have admitted was never one limit.
func (h *History) adopt(theirs *History) {
	eras := theirs.Eras
	if theirs.Alone != 0 && h.Alone == 0 {
		eras = append([]Era{{Weights: map[string]int64{theirs.Region: 1}, Until: theirs.Alone}}, eras...)
	}
	for _, e := range slices.Backward(eras) {
		known := slices.ContainsFunc(h.Eras, func(own Era) bool { return maps.Equal(own.Weights, e.Weights) })
		if !known && len(h.Eras) < maxEras/2 {
			h.Eras = slices.Insert(h.Eras, 0, Era{Weights: e.Weights, Until: e.Until})
		}
	}
}
