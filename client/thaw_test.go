package client_test

import (
	"bytes"
	"context"
	"errors"
	"log/slog"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringlimit/ringlimit/client"
	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
)

func clientOfService(t *testing.T, s *service) *client.Client {
	c, err := client.New(client.Config{Addresses: []string{"passthrough:///service"}, Dial: s.dial})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Close)
	return c
}

func TestTheFirstCheckAfterAFreezeIsAnswered(t *testing.T) {
	for name, test := range map[string]struct {
		during  func(*nodes, *service)
		longest time.Duration
	}{
		"nothing has happened": {func(*nodes, *service) {}, 5 * time.Millisecond},
		"the connection is forgotten": {func(_ *nodes, s *service) {
			s.setVanished("a", true)
			s.route("b")
		}, 150 * time.Millisecond},
		"the node has crashed": {func(n *nodes, s *service) {
			s.route("b")
			n.cut("a")
		}, 150 * time.Millisecond},
		"the client was waiting to try again": {func(n *nodes, s *service) {
			n.cut("a")
			time.Sleep(time.Minute)
			s.route("b")
		}, 150 * time.Millisecond},
	} {
		t.Run(name, func(t *testing.T) {
			bubble.Test(t, func(t *testing.T) {
				n, counted := newNodes(t), perMinute(t, 100)
				n.start("a", counted)
				n.start("b", counted)
				s := newService(n, "a")
				c := clientOfService(t, s)
				if _, err := c.Check(t.Context(), key(1)); err != nil {
					t.Fatal(err)
				}
				time.Sleep(10 * time.Millisecond)
				test.during(n, s)
				time.Sleep(time.Microsecond)
				c.PretendFrozen(time.Hour)
				began := time.Now()
				v, err := c.Check(t.Context(), key(2))
				if took := time.Since(began); err != nil || !v.Allowed || took > test.longest {
					t.Errorf("after %v: %+v, %v", took, v, err)
				}
				if times := counted.times(key(2).Key); times != 1 {
					t.Errorf("the check was counted %d times", times)
				}
			})
		})
	}
}

func TestAnAttemptAtTheInstantOfTheThawIsRepeated(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		n := newNodes(t)
		dialed := make(chan struct{})
		dial := func(ctx context.Context, name string) (net.Conn, error) {
			select {
			case dialed <- struct{}{}:
			default:
			}
			return n.dial(ctx, name)
		}
		c, err := client.New(client.Config{Addresses: []string{"passthrough:///a"}, Dial: dial})
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		time.Sleep(time.Minute)
		<-dialed
		synctest.Wait()
		n.start("a", perMinute(t, 100))
		c.PretendFrozen(time.Hour)
		if _, err := c.Check(t.Context(), key(1)); err != nil {
			t.Error(err)
		}
	})
}

func TestAFreezeDoesNotDelayTheErrorOfAnOutage(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		c := newNodes(t).client("a", "b")
		time.Sleep(time.Minute)
		c.PretendFrozen(time.Hour)
		began := time.Now()
		_, err := c.Check(t.Context(), key(1))
		if took := time.Since(began); !errors.Is(err, client.ErrUnavailable) || took > 50*time.Millisecond {
			t.Errorf("after %v: %v", took, err)
		}
	})
}

func TestFailFastDoesNotWaitForANodeThatHangs(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		n := newNodes(t)
		n.start("a", perMinute(t, 100))
		s := newService(n, "a")
		c, err := client.New(client.Config{Addresses: []string{"passthrough:///service"}, Dial: s.dial, FailFast: true})
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		ctx := t.Context()
		if _, err := c.Check(ctx, key(1)); err != nil {
			t.Fatal(err)
		}
		synctest.Wait()
		s.setVanished("a", true)
		for _, want := range []time.Duration{time.Second, time.Second, 0} {
			began := time.Now()
			_, err := c.Check(ctx, key(1))
			if took := time.Since(began).Truncate(time.Second); err == nil || took != want {
				t.Errorf("after %v, want %v: %v", took, want, err)
			}
		}
		s.setVanished("a", false)
		time.Sleep(5 * time.Second)
		if _, err := c.Check(ctx, key(1)); err != nil {
			t.Errorf("after the outage: %v", err)
		}
	})
}

func TestOnlyANodeThatStaysAwayCausesAWarning(t *testing.T) {
	for away, warns := range map[time.Duration]bool{20 * time.Second: false, 2 * time.Minute: true} {
		bubble.Test(t, func(t *testing.T) {
			n := newNodes(t)
			n.start("a", perMinute(t, 100))
			var log bytes.Buffer
			c, err := client.New(client.Config{Addresses: []string{"passthrough:///a"}, Dial: n.dial, Logger: slog.New(slog.NewTextHandler(&log, nil))})
			if err != nil {
				t.Fatal(err)
			}
			time.Sleep(time.Second)
			n.stop("a")
			time.Sleep(away)
			c.Close()
			if got := bytes.Contains(log.Bytes(), []byte("WARN")); got != warns {
				t.Errorf("after %v, the log has: %s", away, &log)
			}
		})
	}
}
