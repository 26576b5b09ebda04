package algorithm

import (
	"errors"
	"math"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/ringlimit/ringlimit/limit"
)

func TestNewRuleRefuses(t *testing.T) {
	minute := time.Minute
	cases := []struct {
		spec         limit.Spec
		field, right string // the field, and a part of the advice
	}{
		{limit.Spec{Limit: 1, Window: minute}, "algorithm", "token_bucket"},
		{limit.Spec{Algorithm: 9, Limit: 1, Window: minute}, "algorithm", "token_bucket"},
		{limit.Spec{Algorithm: limit.TokenBucket, Limit: -1, Window: minute}, "limit", "from 0"},
		{limit.Spec{Algorithm: limit.FixedWindow, Limit: limit.MaxLimit + 1, Window: minute}, "limit", "9007199254740991"},
		{limit.Spec{Algorithm: limit.FixedWindow, Limit: math.MaxInt64, Window: minute}, "limit", "9007199254740991"},
		{limit.Spec{Algorithm: limit.FixedWindow, Limit: math.MinInt64, Window: minute}, "limit", "from 0"},
		{limit.Spec{Algorithm: limit.SlidingWindowLog, Limit: 1_000_001, Window: minute}, "limit", "use sliding_window"},
		{limit.Spec{Algorithm: limit.TokenBucket, Limit: 1}, "window", "from 1ms"},
		{limit.Spec{Algorithm: limit.TokenBucket, Limit: 1, Window: limit.MinWindow - 1}, "window", "from 1ms"},
		{limit.Spec{Algorithm: limit.TokenBucket, Limit: 1, Window: limit.MaxWindow + 1}, "window", "100 years"},
		{limit.Spec{Algorithm: limit.TokenBucket, Limit: 1, Window: -minute}, "window", "from 1ms"},
		{limit.Spec{Algorithm: limit.TokenBucket, Limit: 0, Window: 0}, "window", "from 1ms"},
		{limit.Spec{Algorithm: limit.FixedWindow, Limit: 1, Window: minute, Calendar: limit.CalendarDay}, "window", "one of them"},
		{limit.Spec{Algorithm: limit.FixedWindow, Limit: 1, Calendar: 5}, "window", "day, week, month, year"},
		{limit.Spec{Algorithm: limit.TokenBucket, Limit: 1, Calendar: limit.CalendarDay}, "window", "24h"},
		{limit.Spec{Algorithm: limit.SlidingWindowCounter, Limit: 1, Calendar: limit.CalendarMonth}, "window", "duration"},
		{limit.Spec{Algorithm: limit.FixedWindow, Limit: 1, Window: minute, Timezone: "Europe/Berlin"}, "timezone", "day, week, month or year"},
		{limit.Spec{Algorithm: limit.FixedWindow, Limit: 1, Calendar: limit.CalendarDay, Timezone: "Europe/Atlantis"}, "timezone", "Europe/Berlin"},
		{limit.Spec{Algorithm: limit.FixedWindow, Limit: 1, Calendar: limit.CalendarDay, Timezone: "Local"}, "timezone", "IANA"},
		{limit.Spec{Algorithm: limit.FixedWindow, Limit: 1, Calendar: limit.CalendarDay, Timezone: "../../etc/passwd"}, "timezone", "IANA"},
		{limit.Spec{Algorithm: limit.FixedWindow, Limit: 1, Calendar: limit.CalendarDay, Timezone: strings.Repeat("x", 1000)}, "timezone", "IANA"},
		{limit.Spec{Algorithm: limit.TokenBucket, Limit: 1, Window: minute, Burst: -1}, "burst", "from 0"},
		{limit.Spec{Algorithm: limit.LeakyBucket, Limit: 1, Window: minute, Burst: limit.MaxLimit}, "burst", "9007199254740990"},
		{limit.Spec{Algorithm: limit.TokenBucket, Limit: 1, Window: minute, Burst: math.MaxInt64}, "burst", "from 0"},
		{limit.Spec{Algorithm: limit.FixedWindow, Limit: 1, Window: minute, Burst: 1}, "burst", "token_bucket"},
		{limit.Spec{Algorithm: limit.SlidingWindowLog, Limit: 1, Window: minute, Burst: 1}, "burst", "token_bucket"},
		{limit.Spec{Algorithm: limit.TokenBucket, Limit: 1, Window: limit.MaxWindow, Burst: 2}, "burst", "smaller"},
		{limit.Spec{Algorithm: limit.LeakyBucket, Limit: 1, Window: limit.MaxWindow, Burst: 1}, "burst", "smaller"},
		{limit.Spec{Algorithm: limit.TokenBucket, Limit: 1, Window: time.Hour, Burst: limit.MaxLimit - 1}, "burst", "smaller"},
		{limit.Spec{Algorithm: limit.TokenBucket, Limit: 1, Window: minute, Police: true}, "delay", "leaky_bucket"},
		{limit.Spec{Algorithm: limit.TokenBucket, Limit: 1, Window: minute, Durability: 5}, "durability", "auto, async, sync, disk or none"},
	}
	for _, c := range cases {
		_, err := NewRule(c.spec)
		var bad *limit.SpecError
		if !errors.As(err, &bad) {
			t.Errorf("%+v: error %v, want a *SpecError", c.spec, err)
			continue
		}
		if bad.Field != c.field || !strings.Contains(bad.Problem, c.right) || len(bad.Problem) > 300 {
			t.Errorf("%+v: %q, want field %q and %q", c.spec, err, c.field, c.right)
		}
	}
}

func TestNewRuleAccepts(t *testing.T) {
	cases := []struct {
		spec     limit.Spec
		capacity int64
		seconds  int64
	}{
		{limit.Spec{Algorithm: limit.TokenBucket, Limit: 100, Window: time.Minute}, 100, 60},
		{limit.Spec{Algorithm: limit.TokenBucket, Limit: 100, Window: time.Minute, Burst: 20}, 20, 60},
		{limit.Spec{Algorithm: limit.TokenBucket, Limit: 0, Window: time.Minute, Burst: 20}, 0, 60},
		{limit.Spec{Algorithm: limit.TokenBucket, Limit: limit.MaxLimit, Window: limit.MaxWindow}, limit.MaxLimit, 3155760000},
		{limit.Spec{Algorithm: limit.TokenBucket, Limit: 1, Window: limit.MaxWindow}, 1, 3155760000},
		{limit.Spec{Algorithm: limit.LeakyBucket, Limit: 10, Window: time.Second}, 1, 1},
		{limit.Spec{Algorithm: limit.LeakyBucket, Limit: 10, Window: time.Second, Burst: 5, Police: true}, 6, 1},
		{limit.Spec{Algorithm: limit.LeakyBucket, Limit: 0, Window: time.Second, Burst: 5}, 0, 1},
		{limit.Spec{Algorithm: limit.SlidingWindowLog, Limit: limit.MaxLogLimit, Window: limit.MinWindow}, limit.MaxLogLimit, 0},
		{limit.Spec{Algorithm: limit.SlidingWindowCounter, Limit: limit.MaxLimit, Window: 1500 * time.Millisecond}, limit.MaxLimit, 1},
		{limit.Spec{Algorithm: limit.FixedWindow, Limit: 7, Calendar: limit.CalendarDay}, 7, 86400},
		{limit.Spec{Algorithm: limit.FixedWindow, Limit: 7, Calendar: limit.CalendarMonth, Timezone: "Europe/Berlin"}, 7, 30 * 86400},
		{limit.Spec{Algorithm: limit.FixedWindow, Limit: 7, Calendar: limit.CalendarMonth, Timezone: "UTC"}, 7, 30 * 86400},
	}
	for _, c := range cases {
		r, err := NewRule(c.spec)
		if err != nil {
			t.Errorf("%+v: %v", c.spec, err)
			continue
		}
		if r.Capacity() != c.capacity || r.WindowSeconds(start) != c.seconds {
			t.Errorf("%+v: capacity %d, window %d s", c.spec, r.Capacity(), r.WindowSeconds(start))
		}
	}
}

// Specs with the same meaning have the same rule ID; others do not.
func TestRuleID(t *testing.T) {
	same := [][2]limit.Spec{
		{{Algorithm: limit.TokenBucket, Limit: 100, Window: time.Minute}, {Algorithm: limit.TokenBucket, Limit: 100, Window: time.Minute, Burst: 100}},
		{{Algorithm: limit.TokenBucket, Limit: 0, Window: time.Minute}, {Algorithm: limit.TokenBucket, Limit: 0, Window: time.Minute, Burst: 5}},
		{{Algorithm: limit.FixedWindow, Limit: 1, Calendar: limit.CalendarDay}, {Algorithm: limit.FixedWindow, Limit: 1, Calendar: limit.CalendarDay, Timezone: "UTC"}},
	}
	for _, p := range same {
		if a, b := mustRule(t, p[0]), mustRule(t, p[1]); a.ID() != b.ID() || a.Spec != b.Spec {
			t.Errorf("%+v and %+v are two rules", p[0], p[1])
		}
	}
	seen := map[RuleID]limit.Spec{}
	for _, s := range []limit.Spec{
		{Algorithm: limit.TokenBucket, Limit: 100, Window: time.Minute},
		{Algorithm: limit.TokenBucket, Limit: 101, Window: time.Minute},
		{Algorithm: limit.TokenBucket, Limit: 100, Window: time.Hour},
		{Algorithm: limit.TokenBucket, Limit: 100, Window: time.Minute, Burst: 1},
		{Algorithm: limit.LeakyBucket, Limit: 100, Window: time.Minute},
		{Algorithm: limit.LeakyBucket, Limit: 100, Window: time.Minute, Burst: 100},
		{Algorithm: limit.LeakyBucket, Limit: 100, Window: time.Minute, Police: true},
		{Algorithm: limit.FixedWindow, Limit: 100, Window: time.Minute},
		{Algorithm: limit.FixedWindow, Limit: 100, Calendar: limit.CalendarDay},
		{Algorithm: limit.FixedWindow, Limit: 100, Calendar: limit.CalendarMonth},
		{Algorithm: limit.FixedWindow, Limit: 100, Calendar: limit.CalendarMonth, Timezone: "Asia/Tokyo"},
		{Algorithm: limit.TokenBucket, Limit: 100, Window: time.Minute, Durability: limit.DurabilitySync},
		{Algorithm: limit.TokenBucket, Limit: 100, Window: time.Minute, Durability: limit.DurabilityNone},
		{Algorithm: limit.TokenBucket, Limit: 100, Window: time.Minute, Durability: limit.DurabilityDisk},
	} {
		id := mustRule(t, s).ID()
		if other, ok := seen[id]; ok {
			t.Errorf("%+v and %+v have one id", s, other)
		}
		seen[id] = s
	}
	// Nodes of different versions must agree on the ID for ever.
	if id := mustRule(t, limit.Spec{Algorithm: limit.TokenBucket, Limit: 100, Window: time.Minute, Burst: 20}).ID(); id != 0xb333612763cba066 {
		t.Errorf("id is %#x", uint64(id))
	}
}

func TestEncode(t *testing.T) {
	s := limit.Spec{Algorithm: limit.FixedWindow, Limit: 5, Calendar: limit.CalendarMonth, Timezone: "Etc/GMT+5"}
	want := `{"algorithm":"fixed_window","limit":5,"calendar":"month","timezone":"Etc/GMT+5"}`
	if got := string(EncodeSpec(s)); got != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}
}

// Every rule can be encoded and parsed again.
func TestSpecRoundTrip(t *testing.T) {
	everyAlgorithm(t, func(t *rapid.T, x *subject) {
		sent := EncodeSpec(x.rule.Spec)
		got, err := ParseSpec(sent)
		if err != nil || got != x.rule.Spec {
			t.Fatalf("sent %s, got %+v, %v", sent, got, err)
		}
		r, err := NewRule(got)
		if err != nil || r.ID() != x.rule.ID() {
			t.Fatalf("sent rule %x, got %x, %v", x.rule.ID(), r.ID(), err)
		}
	})
}

func TestParseSpecRefuses(t *testing.T) {
	for _, data := range []string{
		``, `{}`, `null`, `[]`, `0`, `"token_bucket"`,
		`{"algorithm":"token_bucket","limit":1,"window":1000000000} `,
		`{"algorithm":"token_bucket","limit":1,"window":1000000000}{}`,
		`{"algorithm":"token_bucket","limit":1,"limit":2,"window":1000000000}`,
		`{"algorithm":"token_bucket","Limit":1,"window":1000000000}`,
		`{"limit":1,"algorithm":"token_bucket","window":1000000000}`,
		`{"algorithm":"token_bucket","limit":1,"window":1000000000,"burst":0}`,
		`{"algorithm":"token_bucket","limit":1,"window":1000000000,"shadow":true}`,
		`{"algorithm":"token_bucket","limit":1e2,"window":1000000000}`,
		`{"algorithm":"token_bucket","limit":1.5,"window":1000000000}`,
		`{"algorithm":"token_bucket","limit":99999999999999999999,"window":1000000000}`,
		`{"algorithm":"token_bucket","limit":"1","window":1000000000}`,
		`{"algorithm":"bucket","limit":1,"window":1000000000}`,
		`{"algorithm":"","limit":1,"window":1000000000}`,
		`{"algorithm":1,"limit":1,"window":1000000000}`,
		`{"algorithm":"fixed_window","limit":1,"calendar":"quarter"}`,
		`{"algorithm":"token_bucket","limit":1,"window":1000000000,"durability":"auto"}`,
		`{"algorithm":"token_bucket","limit":1,"window":1000000000,"durability":"always"}`,
		`{"algorithm":"token_bucket","limit":1,"window":1000000000,"durability":""}`,
		`{"algorithm":"token_bucket","limit":1,"window":1000000000,"durability":1}`,
		`{"algorithm":"token_bucket","limit":1,"durability":"sync","window":1000000000}`,
		`{"algorithm":"fixed_window","limit":1,"calendar":"day","timezone":"` + strings.Repeat("x", MaxSpecBytes) + `"}`,
	} {
		if s, err := ParseSpec([]byte(data)); err == nil {
			t.Errorf("%s: accepted as %+v", data, s)
		}
	}
}

func TestNamesRoundTrip(t *testing.T) {
	for _, a := range algorithms() {
		if got, err := limit.ParseAlgorithm(a.String()); got != a || err != nil {
			t.Errorf("%v became %v, %v", a, got, err)
		}
	}
	for _, c := range []limit.Calendar{limit.CalendarDay, limit.CalendarMonth} {
		if got, err := limit.ParseCalendar(c.String()); got != c || err != nil {
			t.Errorf("%v became %v, %v", c, got, err)
		}
	}
	for _, f := range []limit.OnFailure{limit.FailLocal, limit.FailAllow, limit.FailDeny} {
		if got, err := limit.ParseOnFailure(f.String()); got != f || err != nil {
			t.Errorf("%v became %v, %v", f, got, err)
		}
	}
	for _, err := range []error{second(limit.ParseAlgorithm("gcra")), second(limit.ParseCalendar("")), second(limit.ParseOnFailure("open"))} {
		var bad *limit.SpecError
		if !errors.As(err, &bad) || !strings.Contains(bad.Problem, "use ") {
			t.Errorf("%v does not say what to use", err)
		}
	}
}

func second[T any](_ T, err error) error { return err }

// Whatever a peer sends, what ParseSpec accepts is canonical, and if NewRule accepts it, the
// rule can count.
func FuzzParseSpec(f *testing.F) {
	f.Add([]byte(`{"algorithm":"token_bucket","limit":100,"window":60000000000,"burst":20}`))
	f.Add([]byte(`{"algorithm":"leaky_bucket","limit":9007199254740991,"window":1000000,"burst":3,"police":true}`))
	f.Add([]byte(`{"algorithm":"fixed_window","limit":5,"calendar":"day","timezone":"Europe/Berlin"}`))
	f.Add([]byte(`{"algorithm":"sliding_window_log","limit":1000000,"window":3155760000000000000}`))
	f.Add([]byte(`{"algorithm":"sliding_window_counter","limit":0,"window":-1}`))
	f.Add([]byte(`{"algorithm":"token_bucket","limit":100,"window":60000000000,"durability":"sync"}`))
	f.Fuzz(func(t *testing.T, data []byte) {
		s, err := ParseSpec(data)
		if err != nil {
			return
		}
		if string(EncodeSpec(s)) != string(data) {
			t.Fatalf("%q became %q", data, EncodeSpec(s))
		}
		r, err := NewRule(s)
		if err != nil {
			return
		}
		state, v := r.Take(State{}, start, max(1, r.Capacity()))
		if v.Allowed != (r.Capacity() > 0) || v.Remaining != 0 || v.ResetAfter < 0 {
			t.Fatalf("%q: all of %d: %s", data, r.Capacity(), brief(v))
		}
		if _, v = r.Take(state, start, 1); v.Allowed || r.Capacity() > 0 && v.RetryAfter <= 0 {
			t.Fatalf("%q: one more: %s", data, brief(v))
		}
	})
}
