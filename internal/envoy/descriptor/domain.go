package descriptor

import (
	"encoding/binary"
	"iter"
	"maps"
	"slices"
	"strings"
	"sync"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/collections/each"
	"github.com/ringlimit/ringlimit/internal/counter"
	"github.com/ringlimit/ringlimit/limit"
)

// Pair is a key and its value.
type Pair struct {
	Key   string `json:"key"`
	Value string `json:"value,omitempty"`
}

// String returns "key=value", or only the key if there is no value.
func (p Pair) String() string { return p.joined("=") }

func (p Pair) joined(by string) string {
	if p.Value == "" {
		return p.Key
	}
	return p.Key + by + p.Value
}

// IsPattern reports whether an entry's pair contains the wildcard *, which matches any text.
func (p Pair) IsPattern() bool { return strings.Contains(p.Key, "*") || strings.Contains(p.Value, "*") }

// Entry is a node of a domain's tree. An entry without a value matches every value of its key, and
// each value gets its own counter. Its JSON form is an item of a file's descriptors.
type Entry struct {
	Pair
	Limit          *Limit         `json:"rate_limit,omitempty"`      // applies to descriptors that end here
	ShadowMode     bool           `json:"shadow_mode,omitempty"`     // count, but deny nothing
	QuotaMode      bool           `json:"quota_mode,omitempty"`      // deny only if all quota-mode limits of the request do
	ShareThreshold bool           `json:"share_threshold,omitempty"` // all values that match a pattern share one counter
	DetailedMetric bool           `json:"detailed_metric,omitempty"` // metrics include the request's values at all levels
	ValueToMetric  bool           `json:"value_to_metric,omitempty"` // metrics include the request's value at this level
	Metadata       map[string]any `json:"metadata,omitempty"`
	Entries        []*Entry       `json:"descriptors,omitempty"`

	trail    []*Entry        // from the top level down to this one
	name     string          // see Name
	byPair   map[Pair]*Entry // Entries
	patterns []*Entry        // those of them that are patterns

	hasHidden bool // one of them has a hidden name as its value
}

// Name returns the entry's name in metrics: the key_value of each level, joined by dots. It hides credentials.
func (e *Entry) Name() string { return e.name }

// Path returns the pairs that lead to the entry in readable form, such as "plan=free,user". It hides credentials.
func (e *Entry) Path() string {
	pairs := each.Map(e.trail, func(above *Entry) string { return above.Stored().String() })
	return strings.Join(pairs, ",")
}

// Domain is a tree of entries. It is safe for concurrent use.
type Domain struct {
	root       Entry
	overridden *algorithm.Rule           // stands for all overrides in metrics
	byName     func() map[string]*Entry  // indexNames, called once
	byKey      func() map[string]*keyUse // indexKeys, called once
}

// TierPrefix, followed by a domain's name, is the Tier of that domain's rules.
const TierPrefix = "domain:"

// OverrideName is the name of the rule of a limit that a request brings; see [Descriptor].Override.
const OverrideName = "override"

// NewDomain returns a domain with the given entries, which must not be modified afterwards. Entries at
// the same level must have different pairs.
func NewDomain(name string, entries []*Entry) *Domain {
	tier := TierPrefix + name
	d := &Domain{root: Entry{Entries: entries}, overridden: &algorithm.Rule{Tier: tier, Name: OverrideName}}
	d.byName = sync.OnceValue(d.indexNames)
	d.byKey = sync.OnceValue(d.indexKeys)
	d.root.link(tier)
	return d
}

func (e *Entry) link(tier string) {
	if len(e.Entries) > 0 {
		e.byPair = make(map[Pair]*Entry, len(e.Entries))
	}
	for _, below := range e.Entries {
		e.byPair[below.Pair] = below
		e.hasHidden = e.hasHidden || below.isHidden()
		if below.IsPattern() {
			e.patterns = append(e.patterns, below)
		}
		below.trail, below.name = append(slices.Clip(e.trail), below), below.Stored().joined("_")
		if e.name != "" {
			below.name = e.name + "." + below.name
		}
		if l := below.Limit; l != nil && !l.Unlimited {
			l.Rule.Tier, l.Rule.Name, l.Rule.Shadow = tier, below.name, below.ShadowMode
			l.derive()
		}
		below.link(tier)
	}
}

// Entries yields all entries in the order of their file.
func (d *Domain) Entries() iter.Seq[*Entry] {
	return func(yield func(*Entry) bool) { d.root.walk(yield) }
}

func (e *Entry) walk(yield func(*Entry) bool) bool {
	for _, below := range e.Entries {
		if !yield(below) || !below.walk(yield) {
			return false
		}
	}
	return true
}

// AuxiliaryRules returns the additional rules that are used to inspect counters. No counter is ever
// created under them, so owners must be told about them explicitly.
func (d *Domain) AuxiliaryRules() []*algorithm.Rule {
	all := map[algorithm.RuleID]*algorithm.Rule{}
	add := func(l *Limit) {
		for ; l != nil && l.unbounded != nil; l = l.byCalendar {
			all[l.unbounded.ID()] = l.unbounded
		}
	}
	for unit := range lengths {
		l, _ := newOverride(Rate{Unit: unit})
		add(l)
	}
	for e := range d.Entries() {
		add(e.Limit)
	}
	return slices.Collect(maps.Values(all))
}

// Follow returns the entries that match the pairs, one per pair, and stops at the first pair without a
// match. It never backtracks. The slice is shared; do not change it.
func (d *Domain) Follow(pairs []Pair) []*Entry {
	at := &d.root
	for _, p := range pairs {
		below := at.below(p)
		if below == nil {
			break
		}
		at = below
	}
	return at.trail
}

// below chooses the entry with the very value, else the first pattern that matches, else the key alone.
func (e *Entry) below(p Pair) *Entry {
	if exact := e.spelledOut(p); exact != nil {
		return exact
	}
	for _, pattern := range e.patterns {
		if matches(pattern.Key, p.Key) && (pattern.Value == "" || matches(pattern.Value, p.Value)) {
			return pattern
		}
	}
	return e.byPair[Pair{Key: p.Key}]
}

// spelledOut returns the entry that has the pair's value or its hidden name, or nil. Hidden names are no secret, so a
// visitor who sends one must not get the entry of its customer.
func (e *Entry) spelledOut(p Pair) *Entry {
	if p.Value == "" || p.isHidden() {
		return nil
	}
	if exact := e.byPair[p]; exact != nil || !e.hasHidden {
		return exact
	}
	return e.byPair[p.Hashed(nil)]
}

// matches reports whether the text is the pattern with any text in the place of each *.
func matches(pattern, text string) bool {
	part, pattern, more := strings.Cut(pattern, "*")
	if !more {
		return text == part
	}
	text, ok := strings.CutPrefix(text, part)
	for ok {
		if part, pattern, more = strings.Cut(pattern, "*"); !more {
			return strings.HasSuffix(text, part)
		}
		_, text, ok = strings.Cut(text, part)
	}
	return false
}

// nameCounter leaves the number of requests out, so that a counter goes on when that changes. entry is
// nil for an override.
func nameCounter(domain string, pairs []Pair, entry *Entry, spec *limit.Spec) counter.Digest {
	algorithm := spec.Algorithm
	if algorithm == limit.SlidingWindow { // as in the names of other counters
		algorithm = limit.SlidingWindowCounter
	}
	var room [256]byte
	text := binary.AppendVarint(append(room[:0], byte(algorithm), byte(spec.Calendar)), int64(spec.Window))
	text = counter.AppendPart(text, domain)
	for i, p := range pairs {
		if entry != nil && entry.trail[i].ShareThreshold {
			p = entry.trail[i].Pair
		}
		text = counter.AppendPart(counter.AppendPart(text, p.Key), p.Value)
	}
	return counter.DigestOf(text)
}
