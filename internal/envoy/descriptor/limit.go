package descriptor

import (
	"fmt"
	"time"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/limit"
)

// Unit is a unit of time, as written in files. A month has 30 days, and a year has 365.
type Unit string

// The units of time.
const (
	Second Unit = "second"
	Minute Unit = "minute"
	Hour   Unit = "hour"
	Day    Unit = "day"
	Week   Unit = "week"
	Month  Unit = "month"
	Year   Unit = "year"
)

const day = 24 * time.Hour

var lengths = map[Unit]time.Duration{Second: time.Second, Minute: time.Minute, Hour: time.Hour, Day: day, Week: 7 * day, Month: 30 * day, Year: 365 * day}

// Valid reports whether u is one of the units.
func (u Unit) Valid() bool { return lengths[u] != 0 }

// Rate is a limit in the protocol's terms: a number of requests per a number of time units.
type Rate struct {
	Requests   uint32 `json:"requests_per_unit,omitempty"`
	Unit       Unit   `json:"unit,omitempty"`
	Multiplier uint32 `json:"unit_multiplier,omitempty"` // 0 means 1
}

// Length returns the length of the rate's window. The error is a *[limit.SpecError].
func (r Rate) Length() (time.Duration, error) {
	one, times := lengths[r.Unit], time.Duration(max(r.Multiplier, 1))
	switch {
	case one == 0:
		return 0, &limit.SpecError{Field: "unit", Problem: fmt.Sprintf("is %.32q; it must be second, minute, hour, day, week, month or year", r.Unit)}
	case times > limit.MaxWindow/one:
		return 0, &limit.SpecError{Field: "unit_multiplier", Problem: fmt.Sprintf("is %d; a window can be at most 100 years long", r.Multiplier)}
	}
	return one * times, nil
}

// rateOf says a rule in the largest unit that fits. A window that is no whole number of seconds has none.
func rateOf(s limit.Spec) Rate {
	r := Rate{Requests: uint32(s.Limit)}
	if s.Calendar != limit.NoCalendar {
		r.Unit = Unit(s.Calendar.String())
		return r
	}
	for _, u := range []Unit{Day, Hour, Minute, Second} {
		if s.Window%lengths[u] == 0 {
			r.Unit, r.Multiplier = u, uint32(s.Window/lengths[u])
			break
		}
	}
	return r
}

// Overdraft selects which hits are charged even though they exceed their limit or their request is
// denied. Envoy reports a cost that was already incurred (apply_on_stream_done) in the same form as a
// check made in advance. If such hits were dropped when they do not fit, the limit would never be used
// up.
type Overdraft string

// The kinds of Overdraft.
const (
	OverdraftAuto   Overdraft = ""       // a descriptor's own hits are charged to the limit that they exceed
	OverdraftAlways Overdraft = "always" // all hits are charged
	OverdraftNever  Overdraft = "never"
)

// Limit is the limit of an entry. Its JSON form is the rate_limit of a file.
type Limit struct {
	Name string `json:"name,omitempty"`
	Rate
	Unlimited bool       `json:"unlimited,omitempty"`
	Replaces  []Replaced `json:"replaces,omitempty"`
	Overdraft Overdraft  `json:"overdraft,omitempty"`

	// These fields mean the same as in a tier's rule. They are kept only for display; Rule holds their
	// compiled form.
	Algorithm  string `json:"algorithm,omitempty"`
	Window     string `json:"window,omitempty"`
	Timezone   string `json:"timezone,omitempty"`
	Burst      int64  `json:"burst,omitempty"`
	OnFailure  string `json:"on_failure,omitempty"`
	Durability string `json:"durability,omitempty"`
	Estimate   int64  `json:"estimate,omitempty"`

	Longest string        `json:"longest,omitempty"` // as written in the file
	KeepFor time.Duration `json:"-"`                 // Longest, parsed; 0 if the limit holds nothing

	Rule *algorithm.Rule `json:"-"` // nil if Unlimited

	soft *algorithm.Rule // Rule in shadow: its refusal leaves the other limits of a request charged
	// unbounded has the fixed window of Rule, and no limit to speak of. By it a counter is charged beyond
	// its limit, and shows how far it is beyond. Nil for other algorithms, whose counters stop at the limit,
	// and for limits that hold, which have no overdraft.
	unbounded *algorithm.Rule
	// byCalendar takes the place of a fixed window of one month if a request has CalendarMonth. Nil for other limits.
	byCalendar *Limit
}

// Replaced names the limits that another limit replaces.
type Replaced struct {
	Name string `json:"name"`
}

// Told returns the rate that responses report.
func (l *Limit) Told() Rate {
	if l.Window != "" {
		return rateOf(l.Rule.Spec)
	}
	return l.Rate
}

// derive makes the other rules from Rule.
func (l *Limit) derive() {
	soft := *l.Rule
	soft.Shadow = true
	l.soft = &soft
	if spec := l.Rule.Spec; spec.Algorithm == limit.FixedWindow && !l.Rule.Holds() {
		spec.Limit = limit.MaxLimit
		l.unbounded, _ = algorithm.NewRule(spec) // valid, as Rule is
		l.unbounded.OnFailure, l.unbounded.Shadow = l.Rule.OnFailure, true
	}
	if l.Unit == Month && l.Multiplier <= 1 && l.Rule.Algorithm == limit.FixedWindow && l.Rule.Calendar == limit.NoCalendar {
		l.byCalendar = l.calendarMonth()
	}
}

// calendarMonth returns a copy of the limit that counts by the months of the calendar, in UTC.
func (l *Limit) calendarMonth() *Limit {
	spec := l.Rule.Spec
	spec.Window, spec.Calendar = 0, limit.CalendarMonth
	rule, _ := algorithm.NewRule(spec) // valid, as l.Rule is
	rule.Tier, rule.Name = l.Rule.Tier, l.Rule.Name
	rule.OnFailure, rule.Shadow, rule.Estimate = l.Rule.OnFailure, l.Rule.Shadow, l.Rule.Estimate
	monthly := *l
	monthly.Rule = rule
	monthly.derive()
	return &monthly
}

// newOverride makes the limit that a request brings.
func newOverride(r Rate) (*Limit, error) {
	window, err := r.Length()
	if err != nil {
		return nil, err
	}
	l := &Limit{Rate: r}
	if l.Rule, err = algorithm.NewRule(limit.Spec{Algorithm: limit.FixedWindow, Limit: int64(r.Requests), Window: window}); err != nil {
		return nil, err
	}
	l.derive()
	return l, nil
}
