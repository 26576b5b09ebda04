package client_test

import (
	"context"
	"errors"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"

	"github.com/ringlimit/ringlimit/client"
	"github.com/ringlimit/ringlimit/internal/front/access"
	"github.com/ringlimit/ringlimit/internal/front/backend"
	"github.com/ringlimit/ringlimit/internal/front/fronttest"
	"github.com/ringlimit/ringlimit/internal/front/grpcfront"
	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
	"github.com/ringlimit/ringlimit/internal/timing"
	"github.com/ringlimit/ringlimit/internal/transport/wire"
	"github.com/ringlimit/ringlimit/internal/wait"
	"github.com/ringlimit/ringlimit/limit"
)

// usher makes waiters wait until it opens. Package internal/remote has the tests with a real node.
type usher struct {
	*reserver
	opens     time.Time
	withdrawn atomic.Int32
	settledID atomic.Value
}

func (u *usher) Acquire(ctx context.Context, w wait.Waiter) (wait.Answer, error) {
	if time.Now().Before(u.opens) {
		if w.IsOpen && timing.Sleep(ctx, min(wait.LongestOpen, time.Until(u.opens))) != nil {
			u.withdrawn.Add(1)
		}
		return wait.Answer{Verdict: limit.Verdict{Reason: limit.InUse}, Ticket: "t", Width: 1}, nil
	}
	h, v, err := u.Reserve(ctx, w.Checks[0])
	if !w.Holds {
		h = nil
	}
	return wait.Answer{Verdict: v, Hold: h, IsFinal: !v.Allowed, Width: 1}, err
}

func (*usher) Pause(context.Context, []limit.Request, time.Duration) error { return nil }

func (n *nodes) startUsher(name string, closedFor time.Duration, cfg grpcfront.Config) *usher {
	u := &usher{reserver: &reserver{counters: perMinute(n.t, 100)}, opens: time.Now().Add(closedFor)}
	cfg.Checker = keptByID{fronttest.Node(u), u}
	n.startWith(name, cfg)
	return u
}

type keptByID struct {
	backend.Node
	usher *usher
}

func (keptByID) Keep(*limit.Hold, time.Duration) string { return "id" }

func (k keptByID) Settle(_ context.Context, id string, _ int64) error {
	k.usher.settledID.Store(id)
	return nil
}

func TestWaitOutlastsItsNode(t *testing.T) {
	for name, fail := range map[string]func(*nodes){
		"it stays":   func(*nodes) {},
		"it stops":   func(n *nodes) { n.stop("a") },
		"it crashes": func(n *nodes) { n.cut("a") },
	} {
		bubble.Test(t, func(t *testing.T) {
			n := newNodes(t)
			n.startUsher("a", 9*time.Second, grpcfront.Config{})
			c := n.client("a", "b")
			time.AfterFunc(time.Second, func() { fail(n) })
			time.AfterFunc(6*time.Second, func() { n.startUsher("b", 3*time.Second, grpcfront.Config{}) })
			began := time.Now()
			v, err := c.Wait(t.Context(), key(1))
			if err != nil || !v.Allowed || time.Since(began) != 9*time.Second {
				t.Errorf("%s: %+v, %v after %v", name, v, err, time.Since(began))
			}
		})
	}
}

func TestWaitEndsWithItsContextOrItsClient(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		n := newNodes(t)
		u := n.startUsher("a", time.Hour, grpcfront.Config{})
		c := n.client("a")
		ctx, cancel := context.WithCancel(t.Context())
		time.AfterFunc(300*time.Millisecond, cancel)
		time.AfterFunc(500*time.Millisecond, c.Close)
		began := time.Now()
		v, err := c.Wait(ctx, key(1))
		if v.Reason != limit.InUse || err != context.Canceled || time.Since(began) != 300*time.Millisecond {
			t.Errorf("cancelled: %+v, %v after %v", v, err, time.Since(began))
		}
		v, err = c.Wait(t.Context(), key(1))
		if v.Allowed || err != client.ErrClosed || time.Since(began) != 500*time.Millisecond {
			t.Errorf("closed: %+v, %v after %v", v, err, time.Since(began))
		}
		synctest.Wait()
		if got := u.withdrawn.Load(); got != 2 {
			t.Errorf("the node saw %d waiters leave", got)
		}
	})
}

func TestWaitReturnsAFinalDenial(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		n := newNodes(t)
		n.startUsher("a", 0, grpcfront.Config{})
		v, err := n.client("a").Wait(t.Context(), limit.Request{Key: "k", Cost: 101})
		if err != nil || v.Reason != limit.CostExceedsLimit {
			t.Errorf("%+v, %v", v, err)
		}
	})
}

func TestWaitFailsFastIfAskedTo(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		c, err := client.New(client.Config{Addresses: []string{"passthrough:///a"}, Dial: newNodes(t).dial, FailFast: true})
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		if _, err := c.Wait(t.Context(), key(1)); !errors.Is(err, client.ErrUnavailable) {
			t.Error(err)
		}
	})
}

func TestANodeThatCannotWaitSaysWhy(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		n := newNodes(t)
		n.startUsher("a", 0, grpcfront.Config{OmitsWaiting: true})
		c := n.client("a")
		_, waitErr := c.Wait(t.Context(), key(1))
		pauseErr := backend.Probe(c).Acquirer.Pause(t.Context(), []limit.Request{key(1)}, time.Second)
		for _, err := range []error{waitErr, pauseErr} {
			refusal, ok := errors.AsType[*client.NodeError](err)
			if !ok || refusal.Code != codes.Unimplemented || !strings.Contains(err.Error(), "waiting needs a token") {
				t.Error(err)
			}
		}
	})
}

func TestWaitOutlastsARotationButNotARevocation(t *testing.T) {
	for _, rotates := range []bool{true, false} {
		bubble.Test(t, func(t *testing.T) {
			n := newNodes(t)
			gate := access.NewGate(access.Ignored, only(t, oldToken))
			n.startUsher("a", 9*time.Second, grpcfront.Config{Access: gate})
			var token atomic.Value
			token.Store(oldToken)
			c := n.clientWith(func() string { return token.Load().(string) }, "a")
			time.AfterFunc(time.Second, func() {
				if rotates {
					token.Store(newToken)
				}
				gate.SetTokens(only(t, newToken))
			})
			v, err := c.Wait(t.Context(), key(1))
			if v.Allowed != rotates || !rotates && !strings.Contains(err.Error(), "token_file") {
				t.Errorf("rotates is %v: %+v, %v", rotates, v, err)
			}
		})
	}
}

// intercepting returns a configuration whose server passes its unary calls through around.
func intercepting(around grpc.UnaryServerInterceptor) grpcfront.Config {
	return grpcfront.Config{Options: []grpc.ServerOption{grpc.UnaryInterceptor(around)}}
}

func TestAnAcquiredHoldWhoseAnswerIsLostIsReleased(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		n := newNodes(t)
		u := n.startUsher("a", 0, intercepting(func(ctx context.Context, ask any, _ *grpc.UnaryServerInfo, handle grpc.UnaryHandler) (any, error) {
			defer func() { <-ctx.Done() }()
			return handle(ctx, ask)
		}))
		c := n.client("a")
		ctx, cancel := context.WithCancel(t.Context())
		time.AfterFunc(100*time.Millisecond, cancel)
		if _, err := c.Wait(ctx, limit.Request{Key: "k", Holds: new(limit.Holds)}); err != context.Canceled {
			t.Fatal(err)
		}
		synctest.Wait()
		u.want(t, 0)
	})
}

// Behind a proxy that balances single calls, the node that is asked does not know the client's session.
func TestAHoldFromAnotherNodeMovesToTheStream(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		n := newNodes(t)
		u := n.startUsher("a", 0, intercepting(func(ctx context.Context, ask any, _ *grpc.UnaryServerInfo, handle grpc.UnaryHandler) (any, error) {
			const otherSession = "\x62\x01x"
			return handle(ctx, new(*ask.(*wire.In)+otherSession))
		}))
		var holds limit.Holds
		if v, err := n.client("a").Wait(t.Context(), limit.Request{Key: "k", Holds: &holds}); err != nil || !v.Allowed {
			t.Fatalf("%+v, %v", v, err)
		}
		time.Sleep(10 * time.Second)
		holds.Hold().Settle(812)
		synctest.Wait()
		u.want(t, 812)
		if u.settledID.Load() != "id" {
			t.Error("the first hold was not released")
		}
	})
}
