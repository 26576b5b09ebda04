package limiter

import (
	"context"
	"fmt"
	"net/http"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/ringlimit/ringlimit/internal/testkit/launch"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/ringlimittest"
)

// Whatever a service gets beside other services, it would also get from a counter of its own.
func TestLawEachWindowOfOneNameHolds(t *testing.T) {
	algorithms := []limit.Algorithm{0, limit.SlidingWindowCounter, limit.SlidingWindowLog, limit.FixedWindow, limit.TokenBucket}
	windows := []time.Duration{time.Second, time.Minute, time.Hour}
	pauses := []time.Duration{0, 0, 300 * time.Millisecond, 2 * time.Second, 3 * time.Minute}
	rapid.Check(t, func(t *rapid.T) {
		clock := ringlimittest.New(nil)
		algorithm := Algorithm(rapid.SampledFrom(algorithms).Draw(t, "algorithm"))
		limits := rapid.SliceOfN(rapid.SampledFrom([]int64{1, 2, 5, 100}), len(windows), len(windows)).Draw(t, "limits")
		for range 60 {
			clock.Advance(rapid.SampledFrom(pauses).Draw(t, "pause"))
			i := rapid.IntRange(0, len(windows)-1).Draw(t, "service")
			service := New(clock, algorithm)
			shared, err := service.Policy("api", limits[i], windows[i]).Allow(t.Context(), "ann")
			if err != nil {
				t.Fatal(err)
			}
			if !shared.Allowed {
				continue
			}
			if alone, _ := service.Policy(windows[i].String(), limits[i], windows[i]).Allow(t.Context(), "ann"); !alone.Allowed {
				t.Fatalf("a request has passed %d per %v", limits[i], windows[i])
			}
		}
	})
}

func TestTwoServicesWithOneName(t *testing.T) {
	inEachWay(t, func(t *testing.T, newChecker checkerMaker) {
		spend := http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { ReportCost(r.Context(), 1) })
		for _, estimate := range []int64{0, 1} {
			clock := newChecker(nil)
			hourly := New(clock).Limit("api", 5, time.Hour, Estimate(estimate))(spend)
			perSecond := New(clock).Limit("api", 100, time.Second, Estimate(estimate))(spend)
			statuses := map[int]int{}
			for range 100 {
				statuses[send(hourly, "/").Code]++
				expect(t, "the limit per second", send(perSecond, "/").Code, http.StatusOK)
				clock.Advance(3 * time.Second)
			}
			expect(t, "requests within the hourly limit", statuses[http.StatusOK], 5)

			hour := limit.CallerLimit{Name: "api", Algorithm: limit.SlidingWindowCounter, Limit: 5, Window: time.Hour}
			if _, err := clock.Reset(t.Context(), limit.Request{Key: addressKey, Limit: &hour}, ""); err != nil {
				t.Fatal(err)
			}
			expect(t, "after a reset", passed(hourly, "/"), 5)
		}
	})
}

func TestAReleaseThatShortensTheWindowGetsTheNewLimit(t *testing.T) {
	inEachWay(t, func(t *testing.T, newChecker checkerMaker) {
		clock := newChecker(nil)
		expect(t, "before", passed(New(clock).Limit("api", 1000, time.Hour)(ok()), "/"), 10)
		released := New(clock).Limit("api", 15, time.Minute)(ok())
		expect(t, "right after the release", passed(released, "/")+passed(released, "/"), 15)
		for range 3 {
			clock.Advance(2 * time.Minute)
			expect(t, "later", passed(released, "/")+passed(released, "/"), 15)
		}
	})
}

// During a deploy that changes a window, each window has its own counter, and a refund must reach the right one.
func TestANestedRefundReachesItsOwnWindow(t *testing.T) {
	node := mustOpen(t).Node()
	older, newer := New(node), New(node)
	h := newer.Limit("daily", 8, 48*time.Hour)(newer.Limit("burst", 1, time.Hour)(ok()))
	send(h, "/")
	send(older.Limit("daily", 8, 24*time.Hour)(ok()), "/")
	expect(t, "the status", send(h, "/").Code, http.StatusTooManyRequests)
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	err := launch.Await(ctx, func(ctx context.Context) error {
		v, err := newer.Policy("daily", 8, 48*time.Hour).Peek(ctx, addressKey)
		if err == nil && v.Remaining < 7 {
			return fmt.Errorf("only %d remain", v.Remaining)
		}
		return err
	})
	expect(t, "the error", err, nil)
}
