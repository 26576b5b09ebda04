package recovery

import (
	"testing"
	"time"

	"pgregory.net/rapid"
)

const start = int64(1000 * time.Hour)

func starvedBudget() *Budget {
	b := new(Budget)
	b.SetStarved(start, true)
	return b
}

// spendAll spends what is available during one second, which begins at the given time, and returns the sum.
func spendAll(b *Budget, from time.Duration) (spent Cost) {
	for passed := from; passed < from+time.Second; passed += 10 * time.Millisecond {
		available := b.Available(start + int64(passed))
		b.Spend(start+int64(passed), available)
		spent += available
	}
	return spent
}

func TestTheBudgetBacksOffUntilSomethingIsAnswered(t *testing.T) {
	b := starvedBudget()
	for second, want := range []Cost{218, 100, 50, 25, 25} {
		if got := spendAll(b, time.Duration(second)*time.Second); got < want-1 || got > want+1 {
			t.Errorf("spent %d in second %d, want %d", got, second, want)
		}
	}
	b.Answered(start+int64(5*time.Second), 0)
	if got := spendAll(b, 5*time.Second); got < 195 || got > 200 {
		t.Errorf("spent %d in the second after an answer, want about 200", got)
	}
}

func TestAnswersSpeedUpTheRepeats(t *testing.T) {
	b, now := starvedBudget(), start
	for _, want := range []Cost{20, 40, 80, 160} {
		got := b.Available(now)
		if got != want {
			t.Fatalf("%d are available, want %d", got, want)
		}
		b.Spend(now, got)
		b.Answered(now, got)
		now += int64(burstTime)
	}
	if got := b.Available(now + int64(rewardLasts)); got != 20 {
		t.Errorf("%d are available after a pause, want 20", got)
	}
}

func TestRepeatsThatCanWaitLeaveRoomForUrgentRepeats(t *testing.T) {
	b := starvedBudget()
	b.SpendAvailable(start, 1000)
	calls := Calls{Budget: b, Now: func() int64 { return start }}
	if first, second := calls.Take(0), calls.Take(0); !first || second {
		t.Errorf("two calls returned %v and %v, want only the first to be allowed", first, second)
	}
	if !calls.Take(longestWait) {
		t.Error("a call that has waited for long is still not allowed")
	}
}

// Whatever a starved node tries, it spends no more than its rate, its savings, one overdraft and its rewards.
func TestLawAStarvedNodeKeepsToItsRate(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		b, now := starvedBudget(), start
		var spent, rewards Cost
		t.Repeat(map[string]func(*rapid.T){
			"time passes": func(t *rapid.T) { now += rapid.Int64Range(0, int64(2*time.Second)).Draw(t, "nanoseconds") },
			"reports": func(*rapid.T) {
				cost := b.Available(now)
				b.Spend(now, cost)
				spent += cost
			},
			"a call": func(*rapid.T) {
				if (Calls{Budget: b, Now: func() int64 { return now }}).Take(0) {
					spent += Call
				}
			},
			"an answer": func(*rapid.T) {
				b.Answered(now, Report)
				rewards += rewardFactor * Report
			},
			"": func(t *rapid.T) {
				earned := Cost(starvedRate*time.Duration(now-start).Seconds() + 2*burst(starvedRate))
				if spent > earned+Call+rewards {
					t.Fatalf("spent %d, but earned only %d and rewards of %d", spent, earned, rewards)
				}
			},
		})
	})
}
