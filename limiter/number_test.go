package limiter

import (
	"fmt"
	"math"
	"net/http"
	"net/http/httptest"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/ringlimittest"
)

func numberInQuery(r *http.Request) (int64, bool) {
	n, err := strconv.ParseInt(r.URL.Query().Get("n"), 10, 64)
	return n, err == nil
}

func TestNumberComesFromTheRequest(t *testing.T) {
	inEachWay(t, func(t *testing.T, newChecker checkerMaker) {
		for _, algorithm := range []limit.Algorithm{0, limit.FixedWindow, limit.SlidingWindowLog, limit.SlidingWindowCounter} {
			h := New(newChecker(nil)).Limit("api", 2, time.Hour, By(userOf), Number(numberInQuery), Algorithm(algorithm))(ok())
			expect(t, "without a number", passed(h, "/?user=ann"), 2)
			expect(t, "with 5", passed(h, "/?user=bob&n=5"), 5)
			expect(t, "after a raise to 8", passed(h, "/?user=bob&n=8"), 3)
			expect(t, "remaining after a raise to 100", send(h, "/?user=bob&n=100").Header().Get("RateLimit-Remaining"), "91")
			expect(t, "after a cut to 9", passed(h, "/?user=bob&n=9"), 0)
			expect(t, "with 0", passed(h, "/?user=cy&n=0"), 0)
			expect(t, "with -1", send(h, "/?user=di&n=-1").Code, http.StatusBadRequest)
		}
	})
}

func TestEachCustomerMayHaveAnotherNumber(t *testing.T) {
	inEachWay(t, func(t *testing.T, newChecker checkerMaker) {
		h := New(newChecker(nil)).Limit("api", 2, time.Hour, By(userOf), Number(numberInQuery))(ok())
		for n := 1; n <= 1100; n++ {
			w := send(h, fmt.Sprintf("/?user=%d&n=%d", n, n))
			if got := w.Header().Get("RateLimit-Limit"); w.Code != http.StatusOK || got != strconv.Itoa(n) {
				t.Fatalf("customer %d: status %d with the limit %q", n, w.Code, got)
			}
		}
	})
}

func TestEachMethodAppliesNumberOrWarnsOfIt(t *testing.T) {
	seven := Number(func(*http.Request) (int64, bool) { return 7, true })
	for _, m := range methods() {
		checker := &recordingChecker{Checker: ringlimittest.New(nil)}
		log := m.try(t, checker, nil, seven)
		switch m.name {
		case "Allow", "Peek", "Wait":
			expect(t, m.name+" warns of the option", strings.Contains(log, "option=Number"), true)
		default:
			expect(t, m.name, checker.asked.Limit.Limit, 7)
		}
	}
}

func TestNumberIsTheDefaultLengthOfAQueue(t *testing.T) {
	for burst, want := range map[int64]int64{0: 7, 3: 3} {
		queue := New(ringlimittest.New(nil)).Policy("api", 2, time.Hour, Algorithm(limit.LeakyBucket), Burst(burst))
		v, err := queue.WithLimit(7).Allow(t.Context(), "ann")
		expect(t, "the error", err, nil)
		expect(t, "the queue's length", v.Rule.Burst, want)
	}
}

func TestNoNumberIsTooLarge(t *testing.T) {
	algorithms := []limit.Algorithm{0, limit.TokenBucket, limit.LeakyBucket, limit.FixedWindow, limit.SlidingWindowLog, limit.SlidingWindowCounter}
	onEachChecker(t, nil, func(t *testing.T, rl *Limiter, _ func(time.Duration)) {
		for _, algorithm := range algorithms {
			for _, n := range []int64{limit.MaxLogLimit + 1, limit.MaxLimit, math.MaxInt64} {
				name := fmt.Sprint(algorithm, n)
				opt := Algorithm(algorithm)
				w := send(rl.Limit(name, 0, time.Hour, Number(numberInQuery), opt)(ok()), fmt.Sprint("/?n=", n))
				expect(t, name+": Number", w.Code, http.StatusOK)
				p := rl.Policy(name, n, time.Hour, opt)
				v, err := p.Allow(t.Context(), "ann")
				if err != nil || !v.Allowed || v.Limit < min(n, limit.MaxLimit) {
					t.Errorf("%s: Allow returns %+v, %v", name, v, err)
				}
				_, err = p.Peek(t.Context(), "ann")
				expect(t, name+": Peek", err, nil)
				expect(t, name+": Wait", p.Wait(t.Context(), "ann"), nil)
				expect(t, name+": Reset", p.Reset(t.Context(), "ann"), nil)
			}
		}
		atOnce := rl.Limit("at once", 0, AtOnce, Number(numberInQuery))(ok())
		expect(t, "AtOnce", send(atOnce, fmt.Sprint("/?n=", int64(math.MaxInt64))).Code, http.StatusOK)
	})
}

// A program may read the number of each plan from its configuration, and declare a limit for each.
func TestALimitMayBeDeclaredWithAnyLargeNumber(t *testing.T) {
	algorithms := []limit.Algorithm{0, limit.TokenBucket, limit.LeakyBucket, limit.FixedWindow, limit.SlidingWindowLog, limit.SlidingWindowCounter}
	onEachChecker(t, nil, func(t *testing.T, rl *Limiter, _ func(time.Duration)) {
		for _, algorithm := range algorithms {
			for _, n := range []int64{limit.MaxLogLimit + 1, math.MaxInt64} {
				name := fmt.Sprint(algorithm, n)
				w := send(rl.Limit(name, n, time.Hour, Algorithm(algorithm))(ok()), "/")
				expect(t, name+": Limit", w.Code, http.StatusOK)
				transport := rl.Policy(name, n, time.Hour, Algorithm(algorithm)).Transport(new(countingTransport))
				_, err := transport.RoundTrip(httptest.NewRequest(http.MethodGet, "http://example.com/", nil))
				expect(t, name+": Transport", err, nil)
			}
		}
		expect(t, "AtOnce", send(rl.Limit("at once", math.MaxInt64, AtOnce)(ok()), "/").Code, http.StatusOK)
	})
}
