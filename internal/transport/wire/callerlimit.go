package wire

import (
	"cmp"
	"errors"

	"github.com/ringlimit/ringlimit/limit"
)

// Fields of a CallerLimit.
const (
	lName       = one
	lAlgorithm  = two
	lLimit      = three
	lWindow     = four
	lCalendar   = five
	lTimezone   = six
	lStarts     = seven
	lBurst      = eight
	lEstimate   = nine
	lOnFailure  = ten
	lDurability = n11
	lKey        = n12
	lExact      = n13
	lNominal    = n14
	lShadow     = n15
	lBillingDay = n16
)

// billingMonth is the calendar of a monthly limit that has a billing day.
const billingMonth = "billing_month"

func calendarName(l *limit.CallerLimit) string {
	if l.BillingDay != 0 && l.Calendar == limit.CalendarMonth {
		return billingMonth
	}
	return l.Calendar.String()
}

// appendLimit appends a request's limit, which may be nil.
func appendLimit(b []byte, l *limit.CallerLimit) []byte {
	if l == nil {
		return b
	}
	b, at := begin(b, n14)
	b = appendString(b, lName, l.Name)
	b = appendString(b, lAlgorithm, l.Algorithm.String())
	b = appendPresent(b, lLimit, uint64(l.Limit))
	if l.Window != 0 {
		b = appendDuration(b, lWindow, l.Window)
	}
	b = appendString(b, lCalendar, calendarName(l))
	b = appendString(b, lTimezone, l.Timezone)
	if l.Starts != limit.StartsClock { // naming it would change the default algorithm
		b = appendString(b, lStarts, l.Starts.String())
	}
	b = appendNumber(b, lBurst, uint64(l.Burst))
	b = appendNumber(b, lEstimate, uint64(l.Estimate))
	b = appendString(b, lOnFailure, l.OnFailure.String())
	b = appendString(b, lDurability, l.Durability.String())
	b = appendNumber(b, lNominal, uint64(l.NominalLimit))
	b = appendBool(b, lShadow, l.Shadow)
	b = appendNumber(b, lBillingDay, uint64(l.BillingDay))
	return end(b, at)
}

// maxLimitSize bounds what a limit adds to a request.
func maxLimitSize(l *limit.CallerLimit) int {
	if l == nil {
		return 0
	}
	return 198 + len(l.Name) + len(l.Timezone)
}

// limitField gathers a CallerLimit. Protobuf allows fields in any order and a submessage in several
// parts, so the limit is only known at the end of the request.
type limitField struct {
	value    limit.CallerLimit // incomplete until parse
	hasLimit bool
	exact    bool
	window   merged
	key      string

	algorithm, calendar, starts, onFailure, durability string
}

// addLimit reads a part of the request's limit.
func (c *Check) addLimit(part string) error {
	if c.gathered == nil {
		c.gathered = new(limitField)
	}
	f := reader{rest: part, name: "limit"}
	for f.next() {
		f.err = c.gathered.set(&f)
	}
	return f.err
}

func (l *limitField) set(f *reader) (err error) {
	switch f.tag {
	case lName | kindBytes:
		l.value.Name, err = text("limit.name", f.bytes)
	case lAlgorithm | kindBytes:
		l.algorithm, err = text("limit.algorithm", f.bytes)
	case lLimit | kindVarint:
		l.value.Limit = int64(f.number)
		l.hasLimit = true
	case lWindow | kindBytes:
		if _, err := readDuration(f.bytes); err != nil {
			return Malformed("limit.window")
		}
		l.window.add(f.bytes)
	case lCalendar | kindBytes:
		l.calendar, err = text("limit.calendar", f.bytes)
	case lTimezone | kindBytes:
		l.value.Timezone, err = text("limit.timezone", f.bytes)
	case lStarts | kindBytes:
		l.starts, err = text("limit.starts", f.bytes)
	case lBurst | kindVarint:
		l.value.Burst = int64(f.number)
	case lEstimate | kindVarint:
		l.value.Estimate = int64(f.number)
	case lOnFailure | kindBytes:
		l.onFailure, err = text("limit.on_failure", f.bytes)
	case lDurability | kindBytes:
		l.durability, err = text("limit.durability", f.bytes)
	case lKey | kindBytes:
		l.key, err = text("limit.key", f.bytes)
	case lNominal | kindVarint:
		l.value.NominalLimit = int64(f.number)
	case lExact | kindVarint:
		l.exact = f.number != 0
	case lShadow | kindVarint:
		l.value.Shadow = f.number != 0
	case lBillingDay | kindVarint:
		l.value.BillingDay = int64(f.number)
	}
	return err
}

// finish sets the request's limit, if it has one and f has read all fields without an error.
func (c *Check) finish(f *reader) error {
	l := c.gathered
	if l == nil || f.err != nil {
		return f.err
	}
	c.gathered = nil
	c.Limit = &l.value
	c.Key = cmp.Or(l.key, c.Key)
	return l.parse()
}

// parse completes l.value.
func (l *limitField) parse() error {
	v := &l.value
	v.Window, _ = readDuration(l.window.String()) // set has checked each part
	if err := l.parseCalendar(); err != nil {
		return err
	}
	err := cmp.Or(
		parseName(l.algorithm, &v.Algorithm, limit.ParseAlgorithm),
		parseName(l.starts, &v.Starts, limit.ParseStarts),
		parseName(l.onFailure, &v.OnFailure, limit.ParseOnFailure),
		parseName(l.durability, &v.Durability, limit.ParseDurability),
	)
	if bad, ok := errors.AsType[*limit.SpecError](err); ok {
		return &limit.InputError{Field: "limit." + bad.Field, Problem: bad.Problem}
	}
	if l.algorithm == "" && l.starts != "" {
		v.Algorithm = limit.FixedWindow // a CallerLimit does not show that "clock" was given
	}
	if l.exact && v.Algorithm == limit.SlidingWindowCounter {
		v.Algorithm = limit.SlidingWindow
	}
	if !l.hasLimit {
		return &limit.InputError{Field: "limit.limit", Problem: "is missing; it must be the number of units to allow"}
	}
	return err
}

func (l *limitField) parseCalendar() error {
	v := &l.value
	if l.calendar == billingMonth {
		v.Calendar = limit.CalendarMonth
		return nil
	}
	if parseName(l.calendar, &v.Calendar, limit.ParseCalendar) != nil {
		return &limit.InputError{Field: "limit.calendar", Problem: "is unknown; use day, week, month, year or " + billingMonth}
	}
	if v.BillingDay != 0 && v.Calendar == limit.CalendarMonth {
		return &limit.InputError{Field: "limit.billing_day", Problem: "needs the calendar " + billingMonth + " in place of month"}
	}
	return nil
}

// parseName sets value to what the name stands for. An empty name leaves the default.
func parseName[T any](name string, value *T, parse func(string) (T, error)) (err error) {
	if name != "" {
		*value, err = parse(name)
	}
	return err
}
