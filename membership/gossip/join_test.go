package gossip

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"testing"
	"time"
)

// joinFor joins with a timeout, and returns the error.
func joinFor(n *node, d time.Duration) error {
	ctx, cancel := context.WithTimeout(context.Background(), d)
	defer cancel()
	return n.Join(ctx)
}

func lookupOf(table map[string][]string) func(*Config) {
	return func(c *Config) {
		c.Lookup = func(_ context.Context, host string) ([]string, error) {
			if ips, ok := table[host]; ok {
				return ips, nil
			}
			return nil, &net.DNSError{Err: "no such host", Name: host, IsNotFound: true}
		}
	}
}

func joinBy(join ...string) func(*Config) { return func(c *Config) { c.Join = join } }

// memberlist joins the node itself without an error, by any of its names.
func TestJoiningOneselfIsNoSuccess(t *testing.T) {
	for name, join := range map[string][]string{
		"own address":             {addr(1)},
		"own name":                {"self.example:7703"},
		"own name, own port":      {"self.example"},
		"a name for us and a gap": {"both.example:7703"},
	} {
		t.Run(name, func(t *testing.T) {
			withWorld(t, func(w *world) {
				n := w.start(1, joinBy(join...), lookupOf(map[string][]string{
					"self.example": {"10.0.0.1"}, "both.example": {"10.0.0.1", "10.0.0.77"}}))
				w.net.Cut(func(from, to string) bool {
					if from == to {
						t.Errorf("%s dialled itself", from)
					}
					return false
				})
				err := joinFor(n, 5*time.Second)
				time.Sleep(20 * time.Second) // rejoin does not succeed either
				if err == nil || !strings.Contains(err.Error(), addr(1)+": "+ErrSelf.Error()) {
					t.Fatalf("Join: %v", err)
				}
			})
		})
	}
}

// An address that leads back to us through a proxy is not one that we know as ours.
func TestJoiningOneselfByAnUnknownAddress(t *testing.T) {
	withWorld(t, func(w *world) {
		n := w.start(1, joinBy("10.0.0.99:7703"))
		proxy, err := w.net.Listen("10.0.0.99:7703")
		if err != nil {
			t.Fatal(err)
		}
		defer func() { _ = proxy.Shutdown() }()
		n.spawn(func() { // passes each stream on to the node itself
			for {
				select {
				case c := <-proxy.StreamCh():
					back, err := w.net.Dial("10.0.0.99:7703", addr(1), time.Second)
					if err != nil {
						t.Error(err)
						return
					}
					n.spawn(func() { relay(c, back) })
					n.spawn(func() { relay(back, c) })
				case <-n.ctx.Done():
					return
				}
			}
		})
		if err := joinFor(n, 3*time.Second); err == nil || !strings.Contains(err.Error(), "10.0.0.99:7703: "+ErrSelf.Error()) {
			t.Fatalf("Join: %v", err)
		}
	})
}

func TestJoinByAnyMemberOrName(t *testing.T) {
	for name, join := range map[string][]string{
		"second address":              {"10.0.0.77:7703", addr(2)},
		"a name without port":         {"cluster.example"},
		"a name, us among it":         {"cluster.example:7703"},
		"unknown name, then a member": {"gone.example:7703", addr(1)},
	} {
		t.Run(name, func(t *testing.T) {
			withWorld(t, func(w *world) {
				w.cluster(2)
				n := w.start(3, joinBy(join...), lookupOf(map[string][]string{
					"cluster.example": {"10.0.0.3", "10.0.0.2", "10.0.0.1"}}))
				start := time.Now()
				if err := joinFor(n, 10*time.Second); err != nil {
					t.Fatal(err)
				}
				if took := time.Since(start); took > time.Second {
					t.Errorf("took %v: a dead address delayed the live one", took)
				}
				w.eventually(time.Second, "all", func() bool { return n.sees("n1", "n2", "n3") })
			})
		})
	}
}

func TestJoinSaysWhyNobodyAnswered(t *testing.T) {
	withWorld(t, func(w *world) {
		n := w.start(1, joinBy("10.0.0.77:7703", "gone.example:7703", addr(1)), lookupOf(nil))
		err := joinFor(n, 5*time.Second)
		var je *joinError
		if !errors.As(err, &je) || !errors.Is(err, context.DeadlineExceeded) {
			t.Fatalf("Join: %v", err)
		}
		for addr, why := range map[string]string{
			"10.0.0.77:7703": "no answer", "gone.example:7703": "no such host", addr(1): ErrSelf.Error(),
		} {
			if got := je.Tried[addr]; got == nil || !strings.Contains(got.Error(), why) {
				t.Errorf("%s: %v, want %q", addr, got, why)
			}
			if !strings.Contains(err.Error(), addr) || !strings.Contains(err.Error(), why) {
				t.Errorf("the text lacks %s and %s: %v", addr, why, err)
			}
		}
	})
}

func TestJoinHeedsItsContextAndClose(t *testing.T) {
	withWorld(t, func(w *world) {
		n := w.start(1, joinBy("10.0.0.77:7703"))
		start := time.Now()
		ctx, cancel := context.WithCancel(context.Background())
		time.AfterFunc(300*time.Millisecond, cancel)
		if err := n.Join(ctx); !errors.Is(err, context.Canceled) || time.Since(start) > 400*time.Millisecond {
			t.Errorf("Join: %v after %v", err, time.Since(start))
		}
		time.AfterFunc(5*time.Second, func() { _ = n.Close() })
		if err := n.Join(context.Background()); !errors.Is(err, ErrClosed) {
			t.Errorf("Join until Close: %v", err)
		}
	})
}

func TestJoinWithoutAddressesIsNothingToDo(t *testing.T) {
	withWorld(t, func(w *world) {
		if err := joinFor(w.start(1, joinBy()), time.Second); err != nil {
			t.Error(err)
		}
	})
}

// The member at a join address starts long after Join has stopped trying.
func TestJoinGoesOnInTheBackground(t *testing.T) {
	withWorld(t, func(w *world) {
		n := w.start(2)
		if err := joinFor(n, time.Second); err == nil {
			t.Fatal("nobody is there")
		}
		time.Sleep(time.Minute)
		w.start(1)
		w.eventually(12*time.Second, "joined", func() bool { return n.sees("n1", "n2") })
	})
}

func TestASecretInPlaceOfTheJoinNameIsNotShown(t *testing.T) {
	for _, secret := range []string{strings.Repeat("0f", 32), strings.Repeat("Ab3", 14) + "c=", strings.Repeat("Ab/", 14) + "c="} {
		if _, err := ReadJoin([]string{secret}); err == nil || strings.Contains(err.Error(), secret) {
			t.Errorf("%s: %v", secret, err)
		}
	}
}

func TestJoinAddressesAreChecked(t *testing.T) {
	for _, bad := range []string{"a b:0", ":7703", "host:", "host:0", "host:99999", "host:x", "n/host:7703", "a:b:c", "fe80::1", "[fe80::1%eth0]:7703", "fd00::1:7703", "http://10.0.0.1:7700"} {
		if _, err := parseJoin([]string{"good:1", bad}); err == nil || !strings.Contains(err.Error(), fmt.Sprintf("%q: ", bad)) {
			t.Errorf("%q: %v", bad, err)
		}
	}
	listed, err := parseJoin([]string{"", " ", "a:1, b:2", " c:3\n", ","})
	if err != nil || !slices.Equal(listed, []joinAddress{{"a:1", "a", 1}, {"b:2", "b", 2}, {"c:3", "c", 3}}) {
		t.Errorf("as templates leave them: %v, %v", listed, err)
	}
	if _, err := ReadJoin([]string{"http://10.0.0.1:7700/"}); err == nil || !strings.Contains(err.Error(), "like 10.0.0.1:7703") {
		t.Errorf("a URL: %v", err)
	}
	for in, want := range map[string]joinAddress{
		"h.example":      {host: "h.example"},
		"h.example:7713": {host: "h.example", port: 7713},
		"10.0.0.1":       {host: "10.0.0.1"},
		"10.0.0.1:1":     {host: "10.0.0.1", port: 1},
		"2001:db8::1":    {host: "2001:db8::1"},
		"[2001:db8::1]:": {},
		"[::1]:7703":     {host: "::1", port: 7703},
	} {
		got, err := parseJoinAddress(in)
		want.text = in
		if want.host == "" {
			if err == nil {
				t.Errorf("%q: accepted", in)
			}
			continue
		}
		if err != nil || got != want {
			t.Errorf("%q: %+v, %v", in, got, err)
		}
	}
}
