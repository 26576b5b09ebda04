package limiter

import (
	"log/slog"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringlimit/ringlimit/internal/bubble"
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

func TestWrappingTheDefaultMuxWarns(t *testing.T) {
	for mux, want := range map[*http.ServeMux]int{http.DefaultServeMux: 1, http.NewServeMux(): 0} {
		log := warnings(t, func(rl *Limiter) { rl.Limit("ip", 1, time.Hour)(mux) })
		expect(t, "warnings", strings.Count(log, "/debug/vars"), want)
	}
}
