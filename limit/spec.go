package limit

import (
	"bytes"
	"encoding/json"
	"fmt"
	"time"
)

// Limits on a Spec. Within these limits every computation is exact: no count overflows, and no time
// overflows before the year 2162.
const (
	MaxLimit       = 1<<53 - 1 // the largest integer that every JSON parser represents exactly
	MaxLogLimit    = 1_000_000 // a log keeps up to one stamp for each unit
	MinWindow      = time.Millisecond
	MaxWindow      = 36525 * 24 * time.Hour // 100 years; also the longest time that a bucket may take to refill
	MaxSpecBytes   = 512
	maxTimezoneLen = 64
)

// Spec is the part of a rule that the owner of a counter needs. Nodes send it to each other as
// JSON.
type Spec struct {
	Algorithm Algorithm     `json:"algorithm"`
	Limit     int64         `json:"limit"`              // 0 denies every request
	Window    time.Duration `json:"window,omitempty"`   // nanoseconds; 0 with Calendar
	Calendar  Calendar      `json:"calendar,omitempty"` // fixed_window only
	Timezone  string        `json:"timezone,omitempty"` // IANA name; empty: UTC; only with Calendar
	Burst     int64         `json:"burst,omitempty"`    // token_bucket: capacity, 0 means Limit; leaky_bucket: length of the queue
	Police    bool          `json:"police,omitempty"`   // leaky_bucket with `delay: false`: allow immediately instead of queueing
	Starts    Starts        `json:"starts,omitempty"`   // fixed_window only
	// Durability is part of the Spec, because the owner replicates its counters.
	Durability Durability `json:"durability,omitempty"`
	Scope      Scope      `json:"scope,omitempty"`
	// BillingDay is the day on which a CalendarMonth starts, from 1 to 31; 0 means 1. A month that is too
	// short for it starts the window on its last day.
	BillingDay uint8 `json:"billing_day,omitempty"`
	// Elsewhere is the share of a global rule that belongs to other regions; see [Rule.WithPart]. This
	// region counts the rest.
	Elsewhere Part `json:"elsewhere,omitzero"`
	// Nominal is set if the rule is raised, or if it only counts; see [CallerLimit].NominalLimit.
	Nominal Nominal `json:"nominal,omitzero"`
}

// SpecError means that a Spec is invalid.
type SpecError struct {
	Field   string // the field's name in rule files, such as "limit" or "window"
	Problem string // what is wrong, and how to fix it
}

func (e *SpecError) Error() string { return e.Field + ": " + e.Problem }

// Encode returns the Spec as JSON. Equal Specs produce equal bytes. [DurabilityAsync] is encoded as [DurabilityAuto];
// see [Rule.Stored]. A [SlidingWindow] is encoded as another algorithm with a mark.
func (s Spec) Encode() []byte {
	if s.Durability == DurabilityAsync {
		s.Durability = DurabilityAuto
	}
	data, _ := json.Marshal(s.encodable()) // cannot fail: it has only numbers, strings and names of constants
	return data
}

// ParseSpec parses exactly what Encode returns. It rejects any other form, such as duplicate or
// reordered fields, because such input comes from another program or from a version whose rules this
// version would count incorrectly. ParseSpec does not validate the values; [NewRule] does.
func ParseSpec(data []byte) (Spec, error) {
	if len(data) > MaxSpecBytes {
		return Spec{}, fmt.Errorf("rule: is %d bytes long; at most %d are allowed", len(data), MaxSpecBytes)
	}
	var s Spec
	dec := json.NewDecoder(bytes.NewReader(data))
	dec.DisallowUnknownFields()
	if err := dec.Decode(&s); err != nil {
		return Spec{}, fmt.Errorf("rule: %w", err)
	}
	s = s.decoded()
	if canonical := s.Encode(); !bytes.Equal(data, canonical) {
		return Spec{}, fmt.Errorf("rule: is %q; its canonical form is %q", data, canonical)
	}
	return s, nil
}

// normalized removes values that equal the default, so that Specs with the same meaning are equal.
func (s Spec) normalized() Spec {
	if s.Timezone == "UTC" {
		s.Timezone = ""
	}
	if s.BillingDay == 1 {
		s.BillingDay = 0
	}
	if s.Limit == 0 || s.Algorithm == TokenBucket && s.Burst == s.Limit {
		s.Burst = 0
	}
	return s
}

func (s Spec) validate() error {
	if s.Algorithm < TokenBucket || s.Algorithm > SlidingWindow {
		_, err := ParseAlgorithm(s.Algorithm.String())
		return err
	}
	if s.Durability > DurabilityAsync {
		_, err := ParseDurability(s.Durability.String())
		return err
	}
	for _, check := range []func() *SpecError{s.checkLimit, s.checkWindow, s.checkTimezone, s.checkBillingDay, s.checkBurst, s.checkScope, s.checkStarts} {
		if err := check(); err != nil {
			return err
		}
	}
	return nil
}

func (s Spec) checkLimit() *SpecError {
	switch {
	case s.Limit < 0 || s.Limit > MaxLimit:
		return &SpecError{"limit", fmt.Sprintf("is %d; it must be an integer from 0 (deny all) to %d", s.Limit, int64(MaxLimit))}
	case s.Algorithm == SlidingWindowLog && s.Limit > MaxLogLimit:
		return &SpecError{"limit", fmt.Sprintf("is %d; sliding_window_log stores every allowed request, so its limit is at most %d: use sliding_window", s.Limit, MaxLogLimit)}
	}
	return nil
}

func (s Spec) checkWindow() *SpecError {
	switch {
	case s.Algorithm == Concurrency:
		return s.checkConcurrency()
	case s.Calendar > CalendarMonth:
		return &SpecError{"window", "is an unknown calendar period; use day, month or a duration such as 60s"}
	case s.Calendar != NoCalendar && s.Algorithm != FixedWindow:
		return &SpecError{"window", fmt.Sprintf("is %q, which only fixed_window supports; use a duration such as 24h", s.Calendar)}
	case s.Calendar != NoCalendar && s.Window != 0:
		return &SpecError{"window", fmt.Sprintf("is both %q and %v; set only one of them", s.Calendar, s.Window)}
	case s.Calendar == NoCalendar && (s.Window < MinWindow || s.Window > MaxWindow):
		return &SpecError{"window", fmt.Sprintf("is %v; it must be from 1ms to 100 years (%v)", s.Window, MaxWindow)}
	}
	return nil
}

func (s Spec) checkTimezone() *SpecError {
	if s.Timezone == "" {
		return nil
	}
	if s.Calendar == NoCalendar {
		return &SpecError{"timezone", "needs a fixed_window with window: day or month"}
	}
	return checkTimezoneName(s.Timezone, loadZone)
}

func (s Spec) checkBurst() *SpecError {
	buckets := s.Algorithm == TokenBucket || s.Algorithm == LeakyBucket
	switch {
	case s.Police && s.Algorithm != LeakyBucket:
		return &SpecError{"delay", fmt.Sprintf("applies only to leaky_bucket; %s never delays", s.Algorithm)}
	case s.Burst != 0 && !buckets:
		return &SpecError{"burst", fmt.Sprintf("applies only to token_bucket and leaky_bucket; %s has no burst", s.Algorithm)}
	case s.Burst < 0 || s.Burst >= MaxLimit:
		return &SpecError{"burst", fmt.Sprintf("is %d; it must be an integer from 0 to %d", s.Burst, int64(MaxLimit)-1)}
	case buckets && !s.refillsInTime():
		return &SpecError{"burst", fmt.Sprintf("is %d, which takes over 100 years to refill at %d in %v; make it smaller", s.Burst, s.Limit, s.Window)}
	}
	return nil
}
