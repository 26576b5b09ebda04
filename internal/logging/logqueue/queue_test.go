package logqueue

import (
	"fmt"
	"io"
	"log/slog"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
)

// output is a log that can be slow or fail.
type output struct {
	delay time.Duration // of the next write
	err   error
	lines []string
}

func (o *output) Write(p []byte) (int, error) {
	time.Sleep(o.delay)
	o.delay = 0
	if o.err != nil {
		return 0, o.err
	}
	o.lines = append(o.lines, strings.TrimSpace(string(p)))
	return len(p), nil
}

func (o *output) wantEndings(t *testing.T, want ...string) {
	t.Helper()
	if len(o.lines) != len(want) {
		t.Fatalf("got %d lines, want %d", len(o.lines), len(want))
	}
	for i, line := range o.lines {
		if !strings.HasSuffix(line, want[i]) {
			t.Fatalf("line %d is %q, want the ending %q", i, line, want[i])
		}
	}
}

func text(w io.Writer) slog.Handler { return slog.NewTextHandler(w, nil) }

func wantDuration(t *testing.T, want time.Duration, f func()) {
	t.Helper()
	began := time.Now()
	f()
	if time.Since(began) != want {
		t.Errorf("took %v, want %v", time.Since(began), want)
	}
}

func numbered(n int) (endings []string) {
	for i := range n {
		endings = append(endings, fmt.Sprint("i=", i))
	}
	return endings
}

func TestAStalledLogLosesTheNewestLinesAndSaysSo(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		out := &output{delay: time.Hour}
		log := Wrap(slog.New(text(out)))
		wantDuration(t, 0, func() {
			log.Info("line", "i", 0)
			synctest.Wait()
			for i := range capacity + 7 {
				log.Info("line", "i", i+1)
			}
		})
		wantDuration(t, flushTime, func() { Flush(log) })
		wantDuration(t, 0, func() { Flush(log) })
		if Dropped(log) != 7 {
			t.Errorf("dropped %d lines, want 7", Dropped(log))
		}
		time.Sleep(time.Hour)
		log.Info("later")
		Flush(log)
		out.wantEndings(t, append(numbered(capacity+1), "lines=7", "later")...)
	})
}

func TestFailedWritesAreCounted(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		out := &output{err: syscall.EPIPE}
		log := Wrap(slog.New(text(out)))
		for range 3 {
			log.Info("lost")
			Flush(log)
		}
		out.err = nil
		log.Info("later")
		Flush(log)
		out.wantEndings(t, "later", "lines=3")
		if Dropped(log) != 3 {
			t.Errorf("dropped %d lines, want 3", Dropped(log))
		}
	})
}

func TestManyLinesAreNotDropped(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		out := &output{delay: time.Millisecond}
		log := Wrap(slog.New(text(out)))
		Many(log, slog.LevelInfo, "line", 3*capacity, func(i int) []any { return []any{"i", i} })
		log.Info("later")
		Flush(log)
		out.wantEndings(t, append(numbered(3*capacity), "later")...)
	})
}

func TestOneOutputHasOneOrder(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		out := &output{delay: time.Millisecond}
		w := NewWriter(out)
		wantDuration(t, 0, func() {
			WrapUnflushed(NewLogger(w, text).With("a", 1)).WithGroup("g").Info("first", "b", 2)
			fmt.Fprintln(w, "second")
			NewLogger(w, text).Debug("hidden")
			NewLogger(w, text).Info("third")
		})
		w.Flush()
		out.wantEndings(t, "first a=1 g.b=2", "second", "third")
	})
}

func TestAnUnflushedLoggerWaitsOnlyForAQuickLog(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		out := &output{delay: time.Millisecond}
		log := WrapUnflushed(slog.New(text(out)))
		log.Info("quick")
		out.wantEndings(t, "quick")
		for _, want := range []time.Duration{briefWaitTime, 0} {
			out.delay = flushTime / 2
			wantDuration(t, want, func() { log.Info("slow") })
			wantDuration(t, 0, func() { log.Info("behind") })
			Flush(log)
		}
		out.wantEndings(t, "quick", "slow", "behind", "slow", "behind")
	})
}
