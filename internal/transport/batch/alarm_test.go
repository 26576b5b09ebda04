package batch

import (
	"math"
	"testing"
	"time"

	"pgregory.net/rapid"
)

// fakeTimer is an alarm, or one of Go's timers.
type fakeTimer struct {
	now *int64
	at  int64
}

func (f *fakeTimer) Set(in time.Duration) { f.at = *f.now + int64(in) }
func (f *fakeTimer) Stop()                { f.at = math.MaxInt64 }

func newAlarmedBatcher() (b *testBatcher, out *wire, kernel, timer *fakeTimer) {
	b = newTestBatcher(false)
	kernel = &fakeTimer{&b.now, math.MaxInt64}
	timer = &fakeTimer{&b.now, math.MaxInt64}
	b.wake = timer.Set
	b.replaceAlarm(kernel)
	out = &wire{}
	b.Start(out)
	return b, out, kernel, timer
}

func TestLightTrafficLeavesNoTimerRunning(t *testing.T) {
	b, out, kernel, timer := newAlarmedBatcher()
	for i := range 6 {
		if i%2 == 0 { // a request often has two checks
			b.now += int64(lightSpan)
		}
		b.put(t, 1, b.now+int64(time.Second))
		b.answer(t, out.sent[i])
		if kernel.at != math.MaxInt64 || timer.at != math.MaxInt64 {
			t.Fatalf("after call %d, the alarm is set for %d and the timer for %d", i, kernel.at, timer.at)
		}
	}
}

// Whichever timer watches a call, the call has an answer once its deadline has come.
func TestLawNoDeadlineIsMissed(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		b, out, kernel, timer := newAlarmedBatcher()
		deadlines := map[*Inbox]int64{}
		answered := 0
		span := rapid.Int64Range(1, int64(3*lightSpan))
		rt.Repeat(map[string]func(*rapid.T){
			"ask": func(rt *rapid.T) {
				deadline := b.now + span.Draw(rt, "timeout")
				deadlines[b.put(t, 1, deadline)] = deadline
			},
			"answer": func(*rapid.T) {
				if answered < len(out.sent) {
					b.answer(t, out.sent[answered])
					answered++
				}
			},
			"wait": func(rt *rapid.T) { b.now += span.Draw(rt, "pause") },
			"replace the alarm": func(rt *rapid.T) {
				b.replaceAlarm(nil)
				kernel.Stop()
				if rapid.Bool().Draw(rt, "has one") {
					b.replaceAlarm(kernel)
				}
			},
			"": func(rt *rapid.T) {
				for _, f := range []*fakeTimer{kernel, timer} {
					if f.at <= b.now {
						f.Stop()
						b.scan()
					}
				}
				for to, deadline := range deadlines {
					if _, ok := has(to); ok {
						delete(deadlines, to)
					} else if deadline <= b.now {
						rt.Fatalf("at %d, a call with the deadline %d has no answer", b.now, deadline)
					}
				}
			},
		})
	})
}
