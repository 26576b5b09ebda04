package client_test

import (
	"context"
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/resolver"

	"github.com/ringlimit/ringlimit/client"
	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
	"github.com/ringlimit/ringlimit/limit"
)

// Calls that wait for a node that does not answer go to another one as soon as that
// is connected.
func TestCallsDoNotWaitForASilentNode(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		n := newNodes(t)
		n.start("a", perMinute(t, 1000))
		dial := func(ctx context.Context, name string) (net.Conn, error) {
			if name == "silent" {
				<-ctx.Done()
				return nil, ctx.Err()
			}
			time.Sleep(10 * time.Millisecond)
			return n.dial(ctx, name)
		}
		c, err := client.New(client.Config{
			Addresses:   []string{"passthrough:///silent", "passthrough:///a"},
			DialOptions: []grpc.DialOption{grpc.WithContextDialer(dial)},
		})
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		began := time.Now()
		var callers sync.WaitGroup
		for i := range 50 {
			callers.Go(func() {
				if _, err := c.Check(t.Context(), key(i)); err != nil || time.Since(began) > 20*time.Millisecond {
					t.Errorf("call %d: %v after %v", i, err, time.Since(began))
				}
			})
		}
		for i := range 50 {
			callers.Go(func() {
				if got, err := c.CheckBatch(t.Context(), []limit.Request{key(i)}); err != nil || len(got) != 1 || got[0].Err != nil || time.Since(began) > 20*time.Millisecond {
					t.Errorf("batch %d: %v, %v after %v", i, got, err, time.Since(began))
				}
			})
		}
		callers.Wait()
	})
}

func TestSlowNodeGetsOneConnectionAtATimeWhileAnotherAnswers(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		n := newNodes(t)
		n.start("a", perMinute(t, 1000))
		var open, attempts atomic.Int64
		dial := func(ctx context.Context, name string) (net.Conn, error) {
			if name != "slow" {
				return n.dial(ctx, name)
			}
			attempts.Add(1)
			defer open.Add(-1)
			if now := open.Add(1); now > 1 {
				t.Errorf("%d connections at once, want 1", now)
			}
			<-ctx.Done()
			return nil, ctx.Err()
		}
		c, err := client.New(client.Config{
			Addresses:   []string{"passthrough:///slow", "passthrough:///a"},
			DialOptions: []grpc.DialOption{grpc.WithContextDialer(dial)},
		})
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		time.Sleep(10 * time.Second)
		if got := attempts.Load(); got < 3 {
			t.Errorf("%d attempts in 10 seconds, want at least 3", got)
		}
	})
}

// slowResolver answers after 5 seconds, like a resolver whose first name server is down.
type slowResolver struct{ answer *time.Timer }

func (slowResolver) Scheme() string                        { return "slow" }
func (slowResolver) ResolveNow(resolver.ResolveNowOptions) {}
func (r slowResolver) Close()                              { r.answer.Stop() }

func (slowResolver) Build(target resolver.Target, cc resolver.ClientConn, _ resolver.BuildOptions) (resolver.Resolver, error) {
	state := resolver.State{Addresses: []resolver.Address{{Addr: target.Endpoint()}}}
	return slowResolver{time.AfterFunc(5*time.Second, func() { _ = cc.UpdateState(state) })}, nil
}

func TestConnectsAfterASlowLookup(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		n := newNodes(t)
		n.start("a", perMinute(t, 1000))
		c, err := client.New(client.Config{
			Addresses:   []string{"slow:///a"},
			DialOptions: []grpc.DialOption{grpc.WithContextDialer(n.dial), grpc.WithResolvers(slowResolver{})},
		})
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		time.Sleep(10 * time.Second)
		if _, err := c.Check(t.Context(), key(0)); err != nil {
			t.Error(err)
		}
	})
}
