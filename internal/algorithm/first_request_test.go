package algorithm

import (
	"errors"
	"math/big"
	"reflect"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/ringlimit/ringlimit/limit"
)

func drawFirstRequest(t *rapid.T) limit.Spec {
	s := drawSpec(t, limit.SlidingWindowCounter) // any limit and window, and no calendar
	s.Algorithm, s.Starts = limit.FixedWindow, limit.StartsFirstRequest
	return s
}

// firstRequestModel has a window only while something is used.
type firstRequestModel struct{ limit, window, began, used int64 }

func (m *firstRequestModel) usedAt(at int64) int64 {
	if at-m.began >= m.window {
		return 0
	}
	return m.used
}

func (m *firstRequestModel) clock(now int64) int64 {
	if m.used == 0 {
		return now
	}
	return max(now, m.began)
}

func (m *firstRequestModel) left(at int64) *big.Rat { return integer(m.limit - m.usedAt(at)) }

func (m *firstRequestModel) charge(at, cost int64) {
	if m.usedAt(at) == 0 {
		m.began, m.used = at, 0
	}
	m.used += cost
}

func (m *firstRequestModel) giveBack(at, cost int64) { m.used -= min(cost, m.usedAt(at)) }

var fivePerMinute = limit.Spec{Algorithm: limit.FixedWindow, Limit: 5, Window: time.Minute, Starts: limit.StartsFirstRequest}

func atSecond(n int64) int64 { return start + n*int64(time.Second) }

// wantEnd checks what remains of the counter at now, and when its window ends.
func wantEnd(t *testing.T, r *Rule, s State, now, remaining, end int64) {
	t.Helper()
	v := r.Peek(s, now, 1)
	if v.Remaining != remaining || ResetAt(&v, now) != end {
		t.Errorf("%d remain until %v; want %d until %v", v.Remaining, time.Duration(ResetAt(&v, now)-start), remaining, time.Duration(end-start))
	}
}

func TestFirstRequestIsRefusedWhereItCannotWork(t *testing.T) {
	for _, s := range []limit.Spec{
		{Algorithm: limit.TokenBucket, Limit: 5, Window: time.Minute, Starts: limit.StartsFirstRequest},
		{Algorithm: limit.FixedWindow, Limit: 5, Calendar: limit.CalendarDay, Starts: limit.StartsFirstRequest},
		{Algorithm: limit.FixedWindow, Limit: 5, Window: time.Minute, Scope: limit.ScopeGlobal, Starts: limit.StartsFirstRequest},
		{Algorithm: limit.FixedWindow, Limit: 5, Window: time.Minute, Starts: limit.StartsFirstRequest + 1},
	} {
		_, err := NewRule(s)
		if bad, ok := errors.AsType[*limit.SpecError](err); !ok || bad.Field != "starts" {
			t.Errorf("%+v: %v", s, err)
		}
	}
	if got, err := ParseSpec(EncodeSpec(fivePerMinute)); got != fivePerMinute {
		t.Errorf("parsed as %+v, %v", got, err)
	}
}

func TestFirstRequestAfterAReset(t *testing.T) {
	r := mustRule(t, fivePerMinute)
	s, _ := r.Take(State{}, atSecond(1), 6) // denied
	s, _ = r.Take(s, atSecond(7), 5)
	wantEnd(t, r, s, atSecond(8), 0, atSecond(67))
	s, _ = r.Refund(s, atSecond(10), limit.MaxCost)
	s, _ = r.Take(s, atSecond(20), 1)
	wantEnd(t, r, s, atSecond(21), 4, atSecond(80))
}

// A request that another limit denies is refunded with an upper bound of its age.
func TestFirstRequestRefundWithAnAge(t *testing.T) {
	r := mustRule(t, fivePerMinute)
	var v limit.Verdict
	s, _ := r.Take(State{}, atSecond(7), 1)
	r.Apply(&Charge{Mode: Refund, Cost: 1, Age: 3 * time.Second}, &s, &v, atSecond(8))
	if v.Remaining != 5 {
		t.Errorf("the first charge was not refunded: %+v", v)
	}
	s, _ = r.Take(s, atSecond(10), 1)
	s, _ = r.Take(s, atSecond(69), 1)
	s, _ = r.Take(s, atSecond(71), 1)
	r.Apply(&Charge{Mode: Refund, Cost: 1, Age: 3 * time.Second}, &s, &v, atSecond(72))
	if v.Remaining != 4 {
		t.Errorf("a charge of the window before was refunded: %+v", v)
	}
}

// Copies of one window merge to the largest count in any order, even if the oldest travelled longest.
func TestFirstRequestCopies(t *testing.T) {
	r := mustRule(t, fivePerMinute)
	var copies []State
	var s State
	for i, travel := range []int64{3, 2, 1} {
		now := atSecond(7 + int64(i))
		s, _ = r.Take(s, now, 1)
		copies = append(copies, r.Receive(r.Ship(s, now), now+travel*int64(time.Second)))
	}
	now := atSecond(11)
	forward := r.Merge(r.Merge(copies[0], copies[1], now), copies[2], now)
	backward := r.Merge(copies[0], r.Merge(copies[2], copies[1], now), now)
	if !reflect.DeepEqual(forward, backward) {
		t.Errorf("%+v, but in another order %+v", forward, backward)
	}
	wantEnd(t, r, forward, now, 2, atSecond(70))

	next, _ := r.Take(s, atSecond(68), 1)
	wantEnd(t, r, r.Merge(forward, next, atSecond(68)), atSecond(68), 4, atSecond(128))
}

func TestFirstRequestHolds(t *testing.T) {
	r := mustRule(t, fivePerMinute)
	h := r.Reserved(State{}, atSecond(7), 3)
	s := r.Spend(State{}, atSecond(30), h, 2)
	wantEnd(t, r, s, atSecond(30), 3, atSecond(67))

	h = r.Reserved(s, atSecond(60), 3)
	next, _ := r.Take(s, atSecond(68), 1)
	if _, faded := r.Fade(next, atSecond(69), h); faded.Counts() != 0 {
		t.Errorf("a hold counts in the next window: %+v", faded)
	}
	wantEnd(t, r, r.Spend(next, atSecond(69), h, 3), atSecond(69), 4, atSecond(128))
}

func TestFirstRequestUnderAChangedRule(t *testing.T) {
	r := mustRule(t, fivePerMinute)
	s, _ := r.Take(State{}, atSecond(7), 2)
	for _, c := range []struct {
		change         func(*limit.Spec)
		remaining, end int64
	}{
		{func(s *limit.Spec) { s.Limit = 9 }, 7, 67},
		{func(s *limit.Spec) { s.Window = time.Hour }, 3, 3607},
		{func(s *limit.Spec) { s.Window = 10 * time.Second }, 3, 40},
		{func(s *limit.Spec) { s.Starts = limit.StartsClock }, 3, 60},
	} {
		spec := fivePerMinute
		c.change(&spec)
		changed := mustRule(t, spec)
		wantEnd(t, changed, changed.Carry(r, s, atSecond(30)), atSecond(30), c.remaining, atSecond(c.end))
	}
}

func TestFirstRequestShareAndLease(t *testing.T) {
	share := mustRule(t, fivePerMinute).Share(2)
	s, _ := share.Take(State{}, atSecond(7), 1)
	wantEnd(t, share, s, atSecond(7), 1, atSecond(67))

	r := mustRule(t, fivePerMinute)
	s = State{}
	r.Settle(&s, atSecond(9), 2)
	wantEnd(t, r, s, atSecond(9), 3, atSecond(69))
}
