package wire

import (
	"cmp"
	"encoding"
	"errors"
	"math"
	"reflect"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"

	ringlimitv1 "github.com/ringlimit/ringlimit/api/ringlimit/v1"
	"github.com/ringlimit/ringlimit/limit"
)

// requestsWithLimits returns encoded requests with valid and invalid limits.
func requestsWithLimits() []string {
	whole := string(AppendCheck(nil, &limit.Request{Key: "ann", Limit: &limit.CallerLimit{
		Name: "exports", Algorithm: limit.TokenBucket, Limit: 5, Window: time.Minute, Burst: 7, OnFailure: limit.FailDeny,
	}}))
	part := func(fields []byte) string { return string(appendString(nil, n14, string(fields))) }
	key := string(appendString(nil, one, "outer"))
	innerKey := part(appendString(nil, lKey, "inner"))
	return []string{
		whole,
		whole + innerKey,
		innerKey + whole + key,
		key + "\x72\x00", // an empty limit
		part(appendString(nil, lTimezone, "UTC")) + whole,
		whole + part(appendPresent(nil, lLimit, 0)),
		whole + part(appendDuration(nil, lWindow, time.Millisecond)),
		whole + part([]byte{lOnFailure | kindBytes, 0}),
		whole + part([]byte{lAlgorithm | kindBytes, 0}), // starts without an algorithm
		whole + part(appendBool(nil, lShadow, true)),
		whole + part(appendString(nil, lAlgorithm, "unknown")),
		whole + part(appendString(nil, lCalendar, "unknown")),
		whole + part(appendNumber(appendString(nil, lCalendar, "month"), lBillingDay, 17)),
		whole + part(appendNumber(appendString(nil, lCalendar, "billing_month"), lBillingDay, 17)),
		whole + part(appendString(nil, lCalendar, "billing_month")),
	}
}

func TestEveryRequestReadsItsLimitAsGenerated(t *testing.T) {
	readers := map[string]func(string, *Check) error{
		"check":  ReadCheck,
		"refund": ReadRefund,
		"reserve": func(s string, c *Check) error {
			_, err := ReadReserve(s, c)
			return err
		},
		"reset": func(s string, c *Check) error {
			reset, err := ReadReset(s)
			*c = reset.Check
			return err
		},
	}
	for _, request := range requestsWithLimits() {
		var want ringlimitv1.CheckRequest
		if err := proto.Unmarshal([]byte(request), &want); err != nil {
			t.Fatal(err)
		}
		wantLimit, valid := modelLimit(want.Limit)
		for name, read := range readers {
			var got Check
			err := read(request, &got)
			if (err == nil) != valid {
				t.Errorf("%s of %v: error %v", name, &want, err)
			}
			if err == nil && (got.Key != keyOf(&want) || !reflect.DeepEqual(got.Limit, wantLimit)) {
				t.Errorf("%s of %v: read the key %q and the limit %+v", name, &want, got.Key, got.Limit)
			}
		}
	}
}

type generatedRequest interface {
	GetKey() string
	GetLimit() *ringlimitv1.CallerLimit
}

func keyOf(r generatedRequest) string { return cmp.Or(r.GetLimit().GetKey(), r.GetKey()) }

// modelLimit converts a limit that the generated code has read.
func modelLimit(m *ringlimitv1.CallerLimit) (_ *limit.CallerLimit, valid bool) {
	if m == nil {
		return nil, true
	}
	l := &limit.CallerLimit{
		Name: m.Name, Limit: m.GetLimit(), Window: m.Window.AsDuration(), Timezone: m.Timezone, Burst: m.Burst, Estimate: m.Estimate,
		NominalLimit: m.NominalLimit, Shadow: m.Shadow, BillingDay: m.BillingDay,
	}
	calendar := m.Calendar
	switch {
	case calendar == "month" && m.BillingDay != 0:
		return l, false
	case calendar == "billing_month":
		calendar = "month"
	}
	if m.Algorithm == "" && m.Starts != "" {
		l.Algorithm = limit.FixedWindow
	}
	parse := func(value encoding.TextUnmarshaler, name string) error {
		if name == "" {
			return nil
		}
		return value.UnmarshalText([]byte(name))
	}
	var err error
	l.OnFailure, err = limit.ParseOnFailure(cmp.Or(m.OnFailure, "local"))
	err = errors.Join(err, parse(&l.Algorithm, m.Algorithm), parse(&l.Calendar, calendar),
		parse(&l.Starts, m.Starts), parse(&l.Durability, m.Durability))
	if m.Exact && l.Algorithm == limit.SlidingWindowCounter {
		l.Algorithm = limit.SlidingWindow
	}
	return l, err == nil && m.Limit != nil
}

func TestAnExactCounterIsASlidingWindow(t *testing.T) {
	for sent, want := range map[limit.Algorithm]limit.Algorithm{
		limit.SlidingWindowCounter: limit.SlidingWindow,
		limit.FixedWindow:          limit.FixedWindow,
	} {
		l := &ringlimitv1.CallerLimit{Name: "sms", Algorithm: sent.String(), Limit: proto.Int64(5), Exact: true}
		message, err := proto.Marshal(&ringlimitv1.CheckRequest{Key: "ann", Limit: l})
		if err != nil {
			t.Fatal(err)
		}
		var got Check
		if err := ReadCheck(string(message), &got); err != nil {
			t.Fatal(err)
		}
		if got.Limit.Algorithm != want {
			t.Errorf("%v: got %v, want %v", sent, got.Limit.Algorithm, want)
		}
	}
}

func sameLimit(t *testing.T, got, want *limit.CallerLimit) {
	t.Helper()
	// Windows this long are refused later. Near 292 years, the two readers round them differently.
	if got != nil && want != nil && min(got.Window.Abs(), want.Window.Abs()) > limit.MaxWindow {
		want.Window = got.Window
	}
	if !reflect.DeepEqual(got, want) {
		t.Fatalf("read the limit %+v, want %+v", got, want)
	}
}

func TestALimitArrivesAsItWasWritten(t *testing.T) {
	for _, sent := range []limit.CallerLimit{
		{Name: "default", Limit: 5, Window: time.Minute, Shadow: true},
		{Name: "monthly", Limit: math.MaxInt64, Calendar: limit.CalendarMonth},
		{Name: "billed", Limit: 5, Calendar: limit.CalendarMonth, BillingDay: 17},
		{Name: "first", Algorithm: limit.FixedWindow, Limit: 5, Window: time.Minute, Starts: limit.StartsFirstRequest},
	} {
		var got Check
		err := ReadCheck(string(AppendCheck(nil, &limit.Request{Key: "ann", Limit: &sent})), &got)
		if err != nil || got.Key != "ann" || *got.Limit != sent {
			t.Errorf("sent %+v, and read %+v of %q: %v", sent, got.Limit, got.Key, err)
		}
	}
}
