package algorithm

import (
	"bytes"
	"encoding/json"
	"fmt"

	"github.com/ringlimit/ringlimit/limit"
)

const (
	MaxSpecBytes   = 512
	maxTimezoneLen = 64
)

// EncodeSpec returns the Spec as JSON. Equal Specs produce equal bytes. [limit.DurabilityAsync] is encoded as [limit.DurabilityAuto];
// see [Rule.Stored]. A [limit.SlidingWindow] is encoded as another algorithm with a flag.
func EncodeSpec(s limit.Spec) []byte {
	if s.Durability == limit.DurabilityAsync {
		s.Durability = limit.DurabilityAuto
	}
	data, _ := json.Marshal(encodableSpec(s)) // cannot fail: it has only numbers, strings and names of constants
	return data
}

// ParseSpec parses exactly what EncodeSpec returns. It rejects any other form, such as duplicate or
// reordered fields, because such input comes from another program or from a version whose rules this
// version would count incorrectly. ParseSpec does not validate the values; [NewRule] does.
func ParseSpec(data []byte) (limit.Spec, error) {
	if len(data) > MaxSpecBytes {
		return limit.Spec{}, fmt.Errorf("rule: is %d bytes long; at most %d are allowed", len(data), MaxSpecBytes)
	}
	var s limit.Spec
	dec := json.NewDecoder(bytes.NewReader(data))
	dec.DisallowUnknownFields()
	if err := dec.Decode(&s); err != nil {
		return limit.Spec{}, fmt.Errorf("rule: %w", err)
	}
	s = decodedSpec(s)
	if canonical := EncodeSpec(s); !bytes.Equal(data, canonical) {
		return limit.Spec{}, fmt.Errorf("rule: is %q; its canonical form is %q", data, canonical)
	}
	return s, nil
}

// ParseRule compiles the result of [ParseSpec].
func ParseRule(data []byte) (*Rule, error) {
	spec, err := ParseSpec(data)
	if err != nil {
		return nil, err
	}
	return NewRule(spec)
}

// normalizedSpec removes values that equal the default, so that Specs with the same meaning are equal.
func normalizedSpec(s limit.Spec) limit.Spec {
	if s.Timezone == "UTC" {
		s.Timezone = ""
	}
	if s.BillingDay == 1 {
		s.BillingDay = 0
	}
	if s.Limit == 0 || s.Algorithm == limit.TokenBucket && s.Burst == s.Limit {
		s.Burst = 0
	}
	return s
}

func validateSpec(s limit.Spec) error {
	if s.Algorithm < limit.TokenBucket || s.Algorithm > limit.SlidingWindow {
		_, err := limit.ParseAlgorithm(s.Algorithm.String())
		return err
	}
	if s.Durability > limit.DurabilityAsync {
		_, err := limit.ParseDurability(s.Durability.String())
		return err
	}
	for _, check := range []func(limit.Spec) *limit.SpecError{checkLimit, checkWindow, checkTimezone, checkBillingDay, checkBurst, checkScope, checkStarts} {
		if err := check(s); err != nil {
			return err
		}
	}
	return nil
}

func checkLimit(s limit.Spec) *limit.SpecError {
	switch {
	case s.Limit < 0 || s.Limit > limit.MaxLimit:
		return &limit.SpecError{Field: "limit", Problem: fmt.Sprintf("is %d; it must be an integer from 0 (deny all) to %d", s.Limit, int64(limit.MaxLimit))}
	case s.Algorithm == limit.SlidingWindowLog && s.Limit > limit.MaxLogLimit:
		return &limit.SpecError{Field: "limit", Problem: fmt.Sprintf("is %d; sliding_window_log stores every allowed request, so its limit is at most %d: use sliding_window", s.Limit, limit.MaxLogLimit)}
	}
	return nil
}

func checkWindow(s limit.Spec) *limit.SpecError {
	switch {
	case s.Algorithm == limit.Concurrency:
		return checkConcurrency(s)
	case s.Calendar > limit.CalendarYear:
		return &limit.SpecError{Field: "window", Problem: "is an unknown calendar period; use day, week, month, year or a duration such as 60s"}
	case s.Calendar != limit.NoCalendar && s.Algorithm != limit.FixedWindow:
		return &limit.SpecError{Field: "window", Problem: fmt.Sprintf("is %q, which only fixed_window supports; use a duration such as 24h", s.Calendar)}
	case s.Calendar != limit.NoCalendar && s.Window != 0:
		return &limit.SpecError{Field: "window", Problem: fmt.Sprintf("is both %q and %v; set only one of them", s.Calendar, s.Window)}
	case s.Calendar == limit.NoCalendar && (s.Window < limit.MinWindow || s.Window > limit.MaxWindow):
		return &limit.SpecError{Field: "window", Problem: fmt.Sprintf("is %v; it must be from 1ms to 100 years (%v)", s.Window, limit.MaxWindow)}
	}
	return nil
}

func checkTimezone(s limit.Spec) *limit.SpecError {
	if s.Timezone == "" {
		return nil
	}
	if s.Calendar == limit.NoCalendar {
		return &limit.SpecError{Field: "timezone", Problem: "needs a fixed_window with window: day, week, month or year"}
	}
	return checkTimezoneName(s.Timezone, loadZone)
}

func checkBurst(s limit.Spec) *limit.SpecError {
	buckets := s.Algorithm == limit.TokenBucket || s.Algorithm == limit.LeakyBucket
	switch {
	case s.Police && s.Algorithm != limit.LeakyBucket:
		return &limit.SpecError{Field: "delay", Problem: fmt.Sprintf("applies only to leaky_bucket; %s never delays", s.Algorithm)}
	case s.Burst != 0 && !buckets:
		return &limit.SpecError{Field: "burst", Problem: fmt.Sprintf("applies only to token_bucket and leaky_bucket; %s has no burst", s.Algorithm)}
	case s.Burst < 0 || s.Burst >= limit.MaxLimit:
		return &limit.SpecError{Field: "burst", Problem: fmt.Sprintf("is %d; it must be an integer from 0 to %d", s.Burst, int64(limit.MaxLimit)-1)}
	case buckets && !refillsInTime(s):
		return &limit.SpecError{Field: "burst", Problem: fmt.Sprintf("is %d, which takes over 100 years to refill at %d in %v; make it smaller", s.Burst, s.Limit, s.Window)}
	}
	return nil
}
