package lifecycle

import (
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
)

// inState returns a Lifecycle that has reached s.
func inState(t *testing.T, s State) *Lifecycle {
	t.Helper()
	l := New()
	if s == Draining || s == Left {
		l.Drain()
	}
	if s == Left || s == Aborted {
		l.Stop(t.Context())
	}
	if l.State() != s {
		t.Fatalf("the state is %v, want %v", l.State(), s)
	}
	return l
}

func isClosed(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}

func TestLeaveRunsOnce(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		l := New()
		lost := errors.New("lost")
		var calls atomic.Int32
		shutDown := func() error {
			calls.Add(1)
			time.Sleep(time.Second)
			return errors.Join(lost, l.Close(t.Context()))
		}
		var callers sync.WaitGroup
		for range 3 {
			callers.Go(func() {
				if err := l.Leave(shutDown); !errors.Is(err, lost) {
					t.Errorf("Leave() = %v, want %v", err, lost)
				}
			})
		}
		callers.Wait()
		if calls.Load() != 1 {
			t.Errorf("the node was shut down %d times", calls.Load())
		}
	})
}

func TestTransitions(t *testing.T) {
	for _, tt := range []struct {
		name                        string
		from, afterDrain, afterStop State
		leaving, stopped            bool
	}{
		{name: "running", from: Running, afterDrain: Draining, afterStop: Aborted},
		{name: "draining", from: Draining, afterDrain: Draining, afterStop: Left, leaving: true},
		{name: "left", from: Left, afterDrain: Left, afterStop: Left, leaving: true, stopped: true},
		{name: "aborted", from: Aborted, afterDrain: Aborted, afterStop: Aborted, stopped: true},
	} {
		t.Run(tt.name, func(t *testing.T) {
			if s := tt.from; s.String() != tt.name || s.Leaving() != tt.leaving || s.Stopped() != tt.stopped {
				t.Errorf("%v: Leaving() = %v, Stopped() = %v", s, s.Leaving(), s.Stopped())
			}
			l := inState(t, tt.from)
			if ok := l.Drain(); ok == tt.stopped || l.State() != tt.afterDrain {
				t.Errorf("Drain() = %v and leads to %v, want %v and %v", ok, l.State(), !tt.stopped, tt.afterDrain)
			}
			l = inState(t, tt.from)
			l.Stop(t.Context())
			if l.State() != tt.afterStop {
				t.Errorf("Stop leads to %v, want %v", l.State(), tt.afterStop)
			}
			l = inState(t, tt.from)
			if err := l.Close(t.Context()); err != nil || l.State() != tt.afterStop {
				t.Errorf("Close() = %v and leads to %v, want nil and %v", err, l.State(), tt.afterStop)
			}
		})
	}
}

func TestPartsEndOnceInReverseOrder(t *testing.T) {
	for name, stopFirst := range map[string]bool{"Stop and Close": true, "only Close": false} {
		t.Run(name, func(t *testing.T) {
			l := New()
			var calls []string
			for _, part := range []string{"a", "b"} {
				l.OnStop(func(context.Context) { calls = append(calls, "stop "+part) })
				l.OnClose(func() error {
					calls = append(calls, "close "+part)
					return nil
				})
			}
			want := []string{"stop b", "stop a", "close b", "close a"}
			if stopFirst {
				l.Stop(t.Context())
				if !slices.Equal(calls, want[:2]) {
					t.Errorf("Stop made the calls %q, want %q", calls, want[:2])
				}
			}
			l.Close(t.Context())
			l.Stop(t.Context())
			l.Close(t.Context())
			if !slices.Equal(calls, want) {
				t.Errorf("the calls are %q, want %q", calls, want)
			}
		})
	}
}

// A node must refuse new requests before it waits for those under way. Callers that sleep must be woken
// before the node waits for its goroutines.
func TestWhatPartsSeeWhileTheyEnd(t *testing.T) {
	l := New()
	canceled, cancel := context.WithCancel(t.Context())
	cancel()
	calls := 0
	l.OnStop(func(ctx context.Context) {
		calls++
		if !l.State().Stopped() || isClosed(l.Closing()) || ctx != canceled {
			t.Errorf("during Stop: state %v, closing %v, context %v", l.State(), isClosed(l.Closing()), ctx)
		}
	})
	l.OnClose(func() error {
		calls++
		if !isClosed(l.Closing()) {
			t.Error("during Close, the channel of Closing is open")
		}
		return nil
	})
	l.Close(canceled)
	if calls != 2 {
		t.Errorf("%d functions were called with a canceled context, want 2", calls)
	}
}

func TestCloseContinuesAfterAnError(t *testing.T) {
	l := New()
	first, second := errors.New("first"), errors.New("second")
	for _, err := range []error{first, nil, second} {
		l.OnClose(func() error { return err })
	}
	for range 2 {
		if err := l.Close(t.Context()); !errors.Is(err, first) || !errors.Is(err, second) {
			t.Errorf("Close() = %v, want both errors", err)
		}
	}
}

func TestConcurrentCallersWaitForTheFirst(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		l := New()
		failure := errors.New("cannot close")
		var stops, closes atomic.Int32
		l.OnStop(func(context.Context) {
			time.Sleep(time.Second)
			stops.Add(1)
		})
		l.OnClose(func() error {
			time.Sleep(time.Second)
			closes.Add(1)
			return failure
		})
		var callers sync.WaitGroup
		for range 8 {
			callers.Go(func() {
				l.Drain()
				l.Stop(t.Context())
				if stops.Load() != 1 || l.State() != Left {
					t.Errorf("Stop returned after %d calls, in the state %v", stops.Load(), l.State())
				}
				if err := l.Close(t.Context()); !errors.Is(err, failure) || closes.Load() != 1 {
					t.Errorf("Close returned %v after %d calls", err, closes.Load())
				}
			})
		}
		callers.Wait()
	})
}
