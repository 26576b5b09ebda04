package limiter

import (
	"log/slog"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
	"github.com/ringlimit/ringlimit/ringlimittest"
)

// logLines is a log's destination that is safe for concurrent use.
type logLines chan string

func (l logLines) Write(line []byte) (int, error) {
	l <- string(line)
	return len(line), nil
}

// warnings returns what a Limiter logs while use runs.
func warnings(t *testing.T, use func(rl *Limiter)) (log string) {
	bubble.Test(t, func(*testing.T) {
		lines := make(logLines, 100)
		use(New(ringlimittest.New(nil), Logger(slog.New(slog.NewTextHandler(lines, nil)))))
		synctest.Wait()
		for len(lines) > 0 {
			log += <-lines
		}
	})
	return log
}

func TestCountingARequestTwiceWarnsOnce(t *testing.T) {
	allow := func(rl *Limiter, name string) http.Handler {
		p := rl.Policy(name, 50, time.Hour)
		return http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { p.Allow(r.Context(), addressKey) })
	}
	for name, test := range map[string]struct {
		inner func(rl *Limiter) http.Handler
		want  int
	}{
		"the same limit": {func(rl *Limiter) http.Handler {
			return rl.Limit("b", 50, time.Hour)(rl.Limit("a", 50, time.Hour)(ok()))
		}, 1},
		"Allow":          {func(rl *Limiter) http.Handler { return allow(rl, "a") }, 1},
		"another name":   {func(rl *Limiter) http.Handler { return allow(rl, "b") }, 0},
		"another key":    {func(rl *Limiter) http.Handler { return rl.Limit("a", 50, time.Hour, By(userOf))(ok()) }, 0},
		"a free request": {func(rl *Limiter) http.Handler { return rl.Limit("a", 50, time.Hour, costOf(Free))(ok()) }, 0},
	} {
		log := warnings(t, func(rl *Limiter) { passed(rl.Limit("a", 50, time.Hour)(test.inner(rl)), "/?user=ann") })
		expect(t, name, strings.Count(log, "counted twice"), test.want)
	}
}

func TestSpentWithoutAnEstimateWarnsOnce(t *testing.T) {
	spend := http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { ReportCost(r.Context(), 2) })
	skipAll := Skip(func(*http.Request) bool { return true })
	for name, test := range map[string]struct {
		per     time.Duration
		options []Option
		want    int
	}{
		"no estimate":         {time.Hour, nil, 1},
		"a concurrency limit": {AtOnce, nil, 1},
		"an estimate":         {time.Hour, []Option{Estimate(1)}, 0},
		"a skipped estimate":  {time.Hour, []Option{Estimate(1), skipAll}, 0},
	} {
		log := warnings(t, func(rl *Limiter) {
			passed(rl.Limit("outer", 50, test.per, test.options...)(rl.Limit("inner", 50, time.Hour)(spend)), "/")
		})
		expect(t, name, strings.Count(log, "Estimate"), test.want)
	}
}
