package gossip

import (
	"context"
	"log/slog"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/membership"
)

// slowLookup answers every name with host after a delay, as a resolver does whose first name server is down.
func slowLookup(delay time.Duration, host string) func(*Config) {
	return func(c *Config) {
		c.Lookup = func(ctx context.Context, _ string) ([]string, error) {
			select {
			case <-time.After(delay):
				return []string{host}, nil
			case <-ctx.Done():
				return nil, ctx.Err()
			}
		}
	}
}

func TestSlowLookupLeadsToMembers(t *testing.T) {
	for _, delay := range []time.Duration{5 * time.Second, 40 * time.Second} {
		withWorld(t, func(w *world) {
			w.start(1)
			n := w.start(2, joinBy("a.example", "b.example", "c.example"), slowLookup(delay, "10.0.0.1"))
			if err := joinFor(n, delay+retryJoin/2); err != nil {
				t.Errorf("with lookups of %v: %v", delay, err)
			}
		})
	}
}

func TestSlowLookupDelaysNoOtherAddress(t *testing.T) {
	withWorld(t, func(w *world) {
		w.start(1)
		slow := slowLookup(time.Minute, "10.0.0.77")
		listed := w.start(2, joinBy("slow.example", addr(1)), slow)
		remembered := w.start(3, joinBy("slow.example"), slow, func(c *Config) { c.Remembered = []string{addr(1)} })
		for _, n := range []*node{listed, remembered} {
			if err := joinFor(n, retryJoin/2); err != nil {
				t.Error(err)
			}
		}
	})
}

func TestSlowLookupOfOwnAddress(t *testing.T) {
	withWorld(t, func(*world) {
		cfg := Config{Logger: slog.New(slog.DiscardHandler)}
		slowLookup(10*time.Second, "10.0.0.1")(&cfg)
		if got, err := cfg.resolveAddress("advertise", "self.example:7703"); err != nil || got.String() != addr(1) {
			t.Errorf("%v, %v", got, err)
		}
	})
}

// A node that has begun alone looks again soon, and less often as time passes.
func TestFirstLookFails(t *testing.T) {
	withWorld(t, func(w *world) {
		w.start(1)
		var looks atomic.Int32
		n := w.start(2, joinBy("cluster.example"), func(c *Config) {
			c.Lookup = func(context.Context, string) ([]string, error) {
				if looks.Add(1) <= 2 {
					return nil, context.DeadlineExceeded
				}
				return []string{"10.0.0.1"}, nil
			}
		})
		if err := joinFor(n, time.Millisecond); err == nil {
			t.Fatal("the first look has succeeded")
		}
		if err := n.Announce(membership.Serving, 2); err != nil {
			t.Fatal(err)
		}
		w.eventually(3*retryJoin, "joined", func() bool { return n.sees("n1", "n2") })
		time.Sleep(2 * time.Minute)
		looks.Store(10)
		time.Sleep(10 * rejoinEvery)
		if more := looks.Load() - 10; more > 10 {
			t.Errorf("%d lookups in %v", more, 10*rejoinEvery)
		}
	})
}

// A refusal stands until the other node is gone, even if the name stops leading to it.
func TestRefusalOutlastsItsName(t *testing.T) {
	withWorld(t, func(w *world) {
		other := w.start(1, func(c *Config) { c.Cluster = "other" })
		var looks atomic.Int32
		n := w.start(2, joinBy("cluster.example"), func(c *Config) {
			c.Lookup = func(context.Context, string) ([]string, error) {
				if looks.Add(1) > 1 {
					return nil, context.DeadlineExceeded
				}
				return []string{"10.0.0.1"}, nil
			}
		})
		_ = joinFor(n, 20*time.Second)
		w.net.Cut(func(_, to string) bool { return to == addr(1) })
		_ = joinFor(n, 3*time.Second)
		if s := n.Search(); len(s.Refused) != 1 || !slices.Equal(s.Listed, []string{addr(1)}) {
			t.Errorf("after failed lookups and a lost attempt: %+v", s)
		}
		w.kill(other)
		_ = joinFor(n, 2*refusalLasts)
		if s := n.Search(); s.Refused != nil || s.Listed != nil {
			t.Errorf("when the other node is gone: %+v", s)
		}
	})
}
