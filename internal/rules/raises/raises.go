package rules

import (
	"encoding/json"
	"iter"
	"time"

	"github.com/ringlimit/ringlimit/internal/base/cowmap"
	"github.com/ringlimit/ringlimit/internal/rules/schema"
)

// A Raise gives one customer, or everyone, a higher limit for a while. Each request gets the higher of the raise and the
// limit that would otherwise apply, and is charged to the same counter. Its fields are:
//
//	Client, Account, IP string // the customer; exactly one is set, unless Everyone is
//	Everyone bool              // raises a limit in code for all clients
//	Rule   string              // the name of a rule, of a rule's `counter`, or of a limit in code
//	Limit  int64
//	Burst  int64 // 0 lets the burst of a bucket grow in proportion to its limit
//	Until  time.Time
//	Reason string
//	Author string
//
// Its methods are:
//
//	Name() string                 // in the admin API, such as "client=alice&rule=monthly"
//	Expired(now time.Time) bool   // whether it has ended
//	Entity() (EntityName, []byte) // the name under which it is stored, and its canonical body
//
// A raise does not apply to a rule with scope: global.
//
// A Set applies its raises, but they are not among its entities. So they are in no rule file and in no [Diff].
type Raise = schema.Raise

const (
	// RaiseEntity is the kind under which a cluster stores a [Raise].
	RaiseEntity = schema.RaiseEntity
	// MaxRaises is how many raises a cluster may have at one time, 10,000.
	MaxRaises = schema.MaxRaises
)

// raise is a Raise in a Set.
type raise struct {
	Raise
	entityName   string
	subject      subjects // the one that the Raise names, if any
	versionCache          // of the rules that it has been applied to

	backstop *raise // only in a raise for everyone
}

func newRaise(r Raise) *raise {
	added := &raise{Raise: r, subject: ofClient}
	switch {
	case r.Everyone:
		added.subject = 0
		added.backstop = backstopRaise(r)
	case r.Account != "":
		added.subject = ofAccount
	case r.IP != "":
		added.subject = ofIP
	}
	return added
}

// WithRaises returns a copy of the Set with some raises changed. The map has the results of Raise.Entity. A body
// that is nil or cannot be read removes the raise. Sets that are derived from the result have the same raises.
func (s *Set) WithRaises(changes map[EntityName][]byte) *Set {
	var table raiseTable
	if s.raises != nil {
		table = *s.raises
	}
	edit := new(cowmap.Edit)
	for name, body := range changes {
		table.remove(edit, name.Name)
		var r Raise
		if json.Unmarshal(body, &r) == nil && !r.Until.IsZero() {
			table.add(edit, name.Name, newRaise(r))
		}
	}
	if table.byName.Len() == 0 {
		return s.withRaiseTable(nil)
	}
	return s.withRaiseTable(&table)
}

// WithRaisesOf returns the Set with the raises of another Set in place of its own.
func (s *Set) WithRaisesOf(other *Set) *Set { return s.withRaiseTable(other.raises) }

func (s *Set) withRaiseTable(t *raiseTable) *Set {
	if s.raises == t {
		return s
	}
	next := s.clone()
	next.raises = t
	next.link()
	return next
}

// HasRaises reports whether the Set has raises. [Set.Match] may then return rules that [Set.Rules] does not list.
func (s *Set) HasRaises() bool { return s.raises != nil }

// ActiveRaises returns how many raises have not ended at the given time.
func (s *Set) ActiveRaises(now time.Time) int {
	if s.raises == nil {
		return 0
	}
	return s.raises.ends.Remaining(now).Count
}

// Raise returns the raise whose entity has this name. The raise may have ended.
func (s *Set) Raise(name string) (Raise, bool) {
	r := s.raises.named(name)
	if r == nil {
		return Raise{}, false
	}
	return r.Raise, true
}

// Raises yields the raises and the names of their entities, in no particular order. Some may have ended.
func (s *Set) Raises() iter.Seq2[EntityName, Raise] {
	return func(yield func(EntityName, Raise) bool) {
		for name, r := range s.raises.all {
			if !yield(EntityName{Kind: RaiseEntity, Name: name}, r.Raise) {
				return
			}
		}
	}
}

// FindRaise reads a name such as "client=alice&rule=monthly". The result has only the customer and the rule, in the
// form in which they are stored. The rule may be written with its tier, like "default/monthly". The error is an *[Error].
func (s *Set) FindRaise(name string) (Raise, error) {
	r, err := schema.ReadRaiseName(name, s.networks.ipv6Prefix())
	if err != nil {
		return Raise{}, err
	}
	if stored, exists := s.storedRaise(r); exists { // earlier releases stored the name of a rule with its tier
		return stored, nil
	}
	r.Rule = s.shortRuleName(r)
	stored, _ := s.storedRaise(r)
	return stored, nil
}

// storedRaise returns r with its key in the form in which it is stored, and reports whether the Set has that raise.
func (s *Set) storedRaise(r Raise) (stored Raise, exists bool) {
	has := func(r Raise) bool {
		name, _ := r.Entity()
		return s.raises.named(name.Name) != nil
	}
	if has(r) { // it may date from before names were hashed
		return r, true
	}
	for _, alias := range s.Aliases(r.Client) {
		renamed := r
		renamed.Client = alias
		if has(renamed) {
			return renamed, true
		}
	}
	r.Client = s.entryKey(r.Client)
	return r, false
}

// PlaceRaise reads a request to write a raise, and returns the raise to store. The body has the fields limit and
// until, and may have burst and reason. The error is an *[Error].
func (s *Set) PlaceRaise(name string, body []byte) (Raise, error) {
	r, err := s.FindRaise(name)
	if err != nil {
		return Raise{}, err
	}
	if r.Everyone {
		written, _ := schema.ReadRaiseName(name, s.networks.ipv6Prefix()) // no error: FindRaise has read it
		if err := s.checkRaiseForEveryone(written); err != nil {
			return Raise{}, err
		}
	}
	return schema.ReadRaiseBody(r, body)
}
