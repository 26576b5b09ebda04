package gossip

import (
	"context"
	"errors"
	"log/slog"
	"maps"
	"net"
	"net/netip"
	"slices"
	"sync/atomic"
	"testing"
	"time"
)

// texts returns the errors of a search as text.
func texts(s Search) map[string]string {
	texts := map[string]string{}
	for addr, err := range s.Errors {
		texts[addr] = err.Error()
	}
	return texts
}

// A node that is the first of its cluster is told that nobody is there: by the name server, by
// machines without a process, and by itself.
func TestSearchWhereNobodyIs(t *testing.T) {
	withWorld(t, func(w *world) {
		w.net.Vacate(addr(7))
		w.net.Vacate(addr(8))
		n := w.start(2, joinBy("gone.example:7703", addr(7), addr(2)), lookupOf(nil),
			func(c *Config) { c.Remembered = []string{addr(8), "damaged", "10.0.0.9:0"} })
		for range 2 {
			if s := n.Search(); s.Found || s.Complete || s.Nobody != 0 {
				t.Errorf("before Join: %+v", s)
			}
			time.Sleep(time.Second)
		}
		if err := joinFor(n, 10*time.Second); !errors.Is(err, context.DeadlineExceeded) {
			t.Fatalf("Join: %v", err)
		}
		s := n.Search()
		want := map[string]string{
			"gone.example:7703": "no such host", addr(7): "connection refused", addr(8): "connection refused", addr(2): "this is the node itself",
		}
		if !maps.Equal(texts(s), want) || s.Found || !s.Complete || s.Nobody != 10*time.Second || s.Refused != nil {
			t.Errorf("%+v, want %v", s, want)
		}
	})
}

// An error or silence is not "nobody", and ends the time for which nobody has been there.
func TestSearchWithoutCertainty(t *testing.T) {
	withWorld(t, func(w *world) {
		w.net.Vacate(addr(7))
		var fail atomic.Pointer[net.DNSError]
		n := w.start(2, joinBy("name.example", addr(7)), func(c *Config) {
			c.Lookup = func(ctx context.Context, _ string) ([]string, error) {
				select {
				case <-time.After(time.Second):
				case <-ctx.Done():
					return nil, ctx.Err()
				}
				if err := fail.Load(); err != nil {
					return nil, err
				}
				return []string{"10.0.0.7"}, nil
			}
		})
		_ = joinFor(n, 100*time.Millisecond)
		if s := n.Search(); s.Complete || s.Nobody != 0 || !maps.Equal(texts(s), map[string]string{"name.example": "no answer yet", addr(7): "connection refused"}) {
			t.Errorf("while the name is looked up: %+v", s)
		}
		_ = joinFor(n, 5900*time.Millisecond) // the lookup has gone on, and ends after a second
		if s := n.Search(); !s.Complete || s.Nobody != 5*time.Second {
			t.Errorf("one name and one address of one machine: %+v", s)
		}
		for want, err := range map[string]*net.DNSError{
			"server misbehaving":              {Err: "server misbehaving", Name: "name.example", IsTemporary: true},
			"the name server does not answer": {Err: "i/o timeout", Name: "name.example", IsTimeout: true},
		} {
			fail.Store(err)
			_ = joinFor(n, 5*time.Second)
			if s := n.Search(); !s.Complete || s.Nobody != 0 || texts(s)["name.example"] != want {
				t.Errorf("want %s: %+v", want, s)
			}
		}
		fail.Store(nil)
		w.net.Cut(func(_, to string) bool { return to == addr(7) })
		_ = joinFor(n, 5*time.Second)
		if s := n.Search(); s.Nobody != 0 || !maps.Equal(texts(s), map[string]string{addr(7): "no answer"}) {
			t.Errorf("silence: %+v", s)
		}
		w.net.Cut(nil)
		_ = joinFor(n, 5*time.Second)
		if s := n.Search(); s.Nobody < 2*time.Second || s.Nobody > 5*time.Second {
			t.Errorf("nobody is there again: %+v", s)
		}
	})
}

// There may be more addresses than are dialled at once. All get their turn, and one that leads to
// a member is enough.
func TestSearchTriesAllThatAreRemembered(t *testing.T) {
	withWorld(t, func(w *world) {
		n := w.start(1, joinBy(), func(c *Config) {
			for i := 2; i < 42; i++ {
				c.Remembered = append(c.Remembered, addr(i))
			}
		})
		_ = joinFor(n, 5*time.Second)
		if n.Search().Complete {
			t.Error("40 silent addresses were tried within 5 s")
		}
		_ = joinFor(n, 10*time.Second)
		if s := n.Search(); !s.Complete {
			t.Errorf("after 15 s: %+v", s)
		}
		w.start(33)
		if err := joinFor(n, 20*time.Second); err != nil {
			t.Fatal(err)
		}
		if s := n.Search(); !s.Found || len(s.Errors) != 39 {
			t.Errorf("found n33: %+v", s)
		}
	})
}

// After a power cut, all addresses are remembered ones of others that wait, or of nobody. A node that
// has found one of them soon knows of all whether they are there, and goes on counting for how
// long nobody else was.
func TestSearchAmongThoseThatWait(t *testing.T) {
	withWorld(t, func(w *world) {
		w.net.Vacate(addr(4))
		remembering := func(c *Config) { c.Remembered = []string{addr(1), addr(2), addr(3), addr(4)} }
		first := w.start(1, joinBy(), remembering)
		w.net.Vacate(addr(2))
		w.net.Vacate(addr(3))
		_ = joinFor(first, 3*time.Second)
		second, third := w.start(2, joinBy(), remembering), w.start(3, joinBy(), remembering)
		w.join(second)
		w.join(third)
		w.eventually(time.Second, "all were tried", func() bool {
			return all([]*node{first, second, third}, func(n *node) bool { s := n.Search(); return s.Found && s.Complete })
		})
		time.Sleep(10 * time.Second)
		for i, n := range []*node{first, second, third} {
			if s := n.Search(); s.Nobody < 9*time.Second || i == 0 && s.Nobody < 13*time.Second || !s.Complete {
				t.Errorf("%s: %+v", n.name(), s)
			}
		}
	})
}

func TestSearchWithoutAddresses(t *testing.T) {
	withWorld(t, func(w *world) {
		n := w.start(1, joinBy())
		if err := joinFor(n, time.Second); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Second)
		if s := n.Search(); !s.Complete || s.Found || s.Nobody != time.Second || len(s.Errors) != 0 {
			t.Errorf("%+v", s)
		}
	})
}

// A stale answer of a name server has led to a node of another cluster. That address is dropped a while
// after the name has stopped leading to it, but not while lookups fail.
func TestRefusingAddressIsDroppedWithItsName(t *testing.T) {
	stranger := netip.MustParseAddrPort("10.0.0.66:7703")
	for name, test := range map[string]struct {
		later targets
		stays bool
	}{
		"other address": {targets{listed: []netip.AddrPort{netip.MustParseAddrPort("10.0.0.2:7703")}}, false},
		"no such host":  {targets{unresolved: map[string]error{"nodes": ErrNoHost}}, false},
		"no answer":     {targets{unresolved: map[string]error{"nodes": errNoServer}}, true},
	} {
		s := newSearch(&refusals{log: slog.New(slog.DiscardHandler)}, false)
		began := time.Unix(1e9, 0)
		s.aim(targets{listed: []netip.AddrPort{stranger}}, nil, began)
		s.record(stranger.String(), errOtherCluster, began)
		listedAfter := func(d time.Duration) bool {
			s.aim(test.later, nil, began.Add(d))
			return slices.Contains(s.state(nil, began.Add(d)).Listed, stranger.String())
		}
		if !listedAfter(listingLasts / 2) {
			t.Errorf("%s: the address was dropped too early", name)
		}
		if got := listedAfter(listingLasts); got != test.stays {
			t.Errorf("%s: the address is listed: %v, want %v", name, got, test.stays)
		}
	}
}
