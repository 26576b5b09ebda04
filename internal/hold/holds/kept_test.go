package holds

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
	"github.com/ringlimit/ringlimit/limit"
)

// settleSignal is closed when its hold is settled.
type settleSignal chan struct{}

func (s settleSignal) Settle(int64) { close(s) }

func (s settleSignal) isSettled() bool {
	synctest.Wait()
	select {
	case <-s:
		return true
	default:
		return false
	}
}

func TestASleepCountsTowardsTheTimeToLive(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		var slept time.Duration
		k := newKept("run", nil, func() int64 { return time.Now().Add(slept).UnixNano() })
		short, long := make(settleSignal), make(settleSignal)
		k.add("short", &keptHold{hold: new(limit.NewHold(short))}, time.Minute)
		k.add("long", &keptHold{hold: new(limit.NewHold(long))}, 10*time.Minute)

		slept = 9 * time.Minute
		k.resetTimers()
		if !short.isSettled() || long.isSettled() {
			t.Errorf("after the sleep, settled: short %v, long %v", short.isSettled(), long.isSettled())
		}
		time.Sleep(time.Minute)
		if !long.isSettled() {
			t.Error("the long hold has outlived its time")
		}
	})
}
