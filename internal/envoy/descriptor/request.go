package descriptor

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/counter"
	"github.com/ringlimit/ringlimit/internal/customer/keyname"
	"github.com/ringlimit/ringlimit/limit"
)

// Request is a check in Envoy's format.
type Request struct {
	Domain      string
	Descriptors []Descriptor // at most limit.MaxLimits
	Shadow      bool         // the caller always allows the request, so every limit is charged even on a denial
	Quota       bool         // all descriptors are in quota mode, including those without a limit, which always pass
	Overdraft   Overdraft    // applies to limits that have OverdraftAuto

	// CalendarMonth makes a fixed window of one month end on the first of the next month, 00:00 UTC.
	// Otherwise a month has 30 days.
	CalendarMonth bool

	// QuotaGroups makes the quotas of one model apply together. Otherwise each quota is a group by itself.
	QuotaGroups bool

	// Raise, if not nil, returns a rule with the raises of the customer that a descriptor's value names.
	Raise func(rule *algorithm.Rule, value string) *algorithm.Rule
}

// Descriptor names a limit and a counter.
type Descriptor struct {
	Pairs    []Pair
	Hits     uint64 // 0 only checks whether the counter is over its limit
	OwnHits  bool   // the hits were given for this descriptor, not for the whole request; see Overdraft
	Negative bool   // the hits are refunded
	Override *Rate  // replaces the entry's limit, and applies even if no entry matches
}

func (r *Request) validate() error {
	switch n := len(r.Descriptors); {
	case r.Domain == "":
		return &limit.InputError{Field: "domain", Problem: "is empty; it must name the domain whose limits apply"}
	case n == 0 || n > limit.MaxLimits:
		return &limit.InputError{Field: "descriptors", Problem: fmt.Sprintf("has %d entries; it must have 1 to %d", n, limit.MaxLimits)}
	}
	for i := range r.Descriptors {
		if hits := r.Descriptors[i].Hits; hits > limit.MaxCost {
			return &limit.InputError{
				Field:   fmt.Sprintf("descriptors[%d].hits_addend", i),
				Problem: fmt.Sprintf("is %d; at most %d are allowed; to refund hits, use is_negative_hits", hits, int64(limit.MaxCost)),
			}
		}
	}
	return nil
}

// Response is the answer to a Request.
type Response struct {
	Refused       bool
	UnknownDomain bool     // the domain does not exist, so nothing limits the request
	Statuses      []Status // one for each descriptor
	Hold          string   // the id of the request's hold, assigned by a node

	// Banned is set by a node if a ban denies the request, even in shadow mode. No status then has a limit.
	Banned  bool
	BanLeft time.Duration // how long the ban lasts; 0 if it has no end

	// Hasher is set by a node that hashes names. Metrics and logs must then show only the hashes of
	// values.
	Hasher Hasher
}

// Status is the result for one descriptor.
type Status struct {
	Entry *Entry // the entry with the limit; nil if there is none, and for an override
	Limit *Limit // nil if no limit applies
	// Verdict is the verdict of this limit alone, if the descriptor has a counter. Remaining is the
	// quota before the descriptor's hits were taken, or after they were refunded. Use only the name of
	// its Rule.
	limit.Verdict
	Charged bool // the hits were taken, or are held
	Quota   bool // it denies the request only if all quota groups are exhausted

	Exhausted bool // a quota in its group is used up; see Request.QuotaGroups
	Replaced  bool // it matched a limit that another limit of the request replaces

	counter counter.Digest
	asked   bool
	group   int // the index of its quota group, if Quota is set
}

// Counts reports whether the descriptor has a counter.
func (s *Status) Counts() bool { return s.Limit != nil && !s.Limit.Unlimited }

// Over reports whether the limit is enforced and the descriptor exceeds it.
func (s *Status) Over() bool { return s.asked && !s.Allowed && !s.Limit.Rule.Shadow }

// Counter returns the name of the descriptor's counter.
func (s *Status) Counter() []byte { return s.counter[:] }

// Client returns a readable name for the counter of the descriptor with these pairs, such as
// "plan=free,user=alice". Values that do not appear in the domain are replaced by the result of show.
func (s *Status) Client(pairs []Pair, show func(Pair) string) string {
	levels := make([]string, len(pairs))
	for i, p := range pairs {
		if e := s.Entry; e != nil && (e.trail[i].ShareThreshold || e.trail[i].Pair == p) {
			p = e.trail[i].Stored()
		} else {
			p.Value = show(p)
		}
		levels[i] = p.String()
	}
	return strings.Join(levels, ",")
}

// Match finds the limit of each descriptor without consulting any counter. A nil Domain has no limits.
// The error is a *[limit.InputError].
func (d *Domain) Match(req *Request) ([]Status, error) {
	if err := req.validate(); err != nil {
		return nil, err
	}
	statuses := make([]Status, len(req.Descriptors))
	if d == nil {
		return statuses, nil
	}
	var replaced []Replaced
	for i := range statuses {
		s := &statuses[i]
		if err := d.find(&req.Descriptors[i], s); err != nil {
			return nil, &limit.InputError{Field: fmt.Sprintf("descriptors[%d].limit", i), Problem: err.Error()}
		}
		if req.CalendarMonth && s.Limit != nil && s.Limit.byCalendar != nil {
			s.Limit = s.Limit.byCalendar
		}
		s.raise(req, req.Descriptors[i].Pairs)
		if of := &req.Descriptors[i]; of.Negative {
			if problem := negativeProblem(of, s); problem != "" {
				return nil, &limit.InputError{Field: fmt.Sprintf("descriptors[%d].is_negative_hits", i), Problem: problem}
			}
		}
		if s.Limit != nil {
			replaced = append(replaced, s.Limit.Replaces...)
		}
	}
	for i := range statuses {
		if s := &statuses[i]; s.Limit != nil && slices.Contains(replaced, Replaced{s.Limit.Name}) {
			*s = Status{Replaced: true}
		}
	}
	return statuses, nil
}

func (d *Domain) find(of *Descriptor, s *Status) (err error) {
	if _, settles := of.HoldID(); settles {
		return nil
	}
	if of.Override != nil {
		s.Limit, err = newOverride(*of.Override)
		return err
	}
	trail := d.Follow(of.Pairs)
	if n := len(trail); n > 0 && n == len(of.Pairs) && trail[n-1].Limit != nil {
		s.Entry, s.Limit = trail[n-1], trail[n-1].Limit
	}
	return nil
}

// IsCredential reports whether the pair's key, such as api_key, suggests that its value is a credential.
// Envoy's generic_key has only values from its configuration.
func (p Pair) IsCredential() bool { return p.Key != "generic_key" && keyname.IsCredentialHeader(p.Key) }

// isHidden reports whether the pair has the hidden name of a credential.
func (p Pair) isHidden() bool { return keyname.IsHidden(p.Value) && p.IsCredential() }
