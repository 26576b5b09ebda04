package client_test

import (
	"context"
	"crypto/tls"
	"errors"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
	"google.golang.org/grpc/test/bufconn"

	"github.com/ringlimit/ringlimit/client"
	"github.com/ringlimit/ringlimit/internal/front/access"
	"github.com/ringlimit/ringlimit/internal/front/fronttest"
	"github.com/ringlimit/ringlimit/internal/front/grpcfront"
	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
	"github.com/ringlimit/ringlimit/internal/transport/dataconn"
	"github.com/ringlimit/ringlimit/limit"
)

const (
	oldToken = "the-old-token-0123456789"
	newToken = "the-new-token-0123456789"
)

func only(t *testing.T, token string) *access.Tokens {
	t.Helper()
	tokens, err := access.ParseTokens([]byte(token))
	if err != nil {
		t.Fatal(err)
	}
	return tokens
}

func (n *nodes) startWith(name string, cfg grpcfront.Config) *door {
	d := &door{Server: grpcfront.New(cfg), l: bufconn.Listen(1 << 20)}
	d.serving.Go(func() { _ = d.Serve(d.l) })
	n.mu.Lock()
	defer n.mu.Unlock()
	n.doors[name] = d
	return d
}

// clientWith returns a client that asks for its token whenever it connects.
func (n *nodes) clientWith(token func() string, names ...string) *client.Client {
	n.t.Helper()
	cfg := client.Config{Dial: n.dial, Credentials: func() (string, *tls.Config) { return token(), nil }}
	for _, name := range names {
		cfg.Addresses = append(cfg.Addresses, "passthrough:///"+name)
	}
	c, err := client.New(cfg)
	if err != nil {
		n.t.Fatal(err)
	}
	n.t.Cleanup(c.Close)
	return c
}

// checkFor sends a check every 10 ms, and fails the test if one gets an error.
func checkFor(t *testing.T, c *client.Client, d time.Duration) {
	t.Helper()
	for end := time.Now().Add(d); time.Now().Before(end); time.Sleep(10 * time.Millisecond) {
		if _, err := c.Check(t.Context(), key(1)); err != nil {
			t.Fatal(err)
		}
	}
}

func TestARotationFailsNoCheckAndKeepsTheHolds(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		n := newNodes(t)
		r := &reserver{counters: perMinute(t, 1000)}
		gate := access.NewGate(access.Ignored, only(t, oldToken))
		gate.OnReject(func() { t.Error("a caller counts as rejected") })
		n.startWith("a", grpcfront.Config{Checker: fronttest.Node(r), Access: gate})
		var token atomic.Value
		token.Store(oldToken)
		c := n.clientWith(func() string { return token.Load().(string) }, "a")
		h, _, err := c.Reserve(t.Context(), key(0))
		if err != nil {
			t.Fatal(err)
		}

		token.Store(newToken)
		gate.SetTokens(only(t, newToken))
		checkFor(t, c, 100*time.Millisecond)
		if got := r.times(key(0).Key); got != 2 {
			t.Errorf("the hold was taken %d times, want once on each stream", got)
		}
		time.Sleep(10 * time.Second)
		r.want(t, 0)
		h.Settle(812)
		checkFor(t, c, 100*time.Millisecond)
		r.want(t, 0, 812)
	})
}

func TestARevokedTokenStopsWorking(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		n := newNodes(t)
		gate := access.NewGate(access.Ignored, only(t, oldToken))
		n.startWith("a", grpcfront.Config{Checker: fronttest.Node(perMinute(t, 1000)), Access: gate})
		c := n.clientWith(func() string { return oldToken }, "a")
		checkFor(t, c, 20*time.Millisecond)
		gate.SetTokens(only(t, newToken))
		time.Sleep(3 * time.Second)
		_, err := c.Check(t.Context(), key(0))
		if !errors.Is(err, client.ErrUnavailable) || !strings.Contains(err.Error(), "token_file") {
			t.Errorf("the check returns %v", err)
		}
	})
}

func TestARevokedTokenLosesItsDataConnection(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		n := newNodes(t)
		gate := access.NewGate(access.Ignored, only(t, oldToken))
		n.startWith("a", grpcfront.Config{Checker: fronttest.Node(perMinute(t, 1000)), Access: gate})
		dial := func(ctx context.Context, _ string) (net.Conn, error) { return n.dial(ctx, "a") }
		cc, err := grpc.NewClient("passthrough:///a", append(dataconn.DialOptions(time.Second, nil), grpc.WithContextDialer(dial))...)
		if err != nil {
			t.Fatal(err)
		}
		defer cc.Close()
		cfg := dataconn.Config{
			Method: "/ringlimit.v1.RateLimiter/CheckStream", Timeout: time.Second, Bounds: dataconn.Bounds{Longest: 1 << 10, Ahead: 1 << 10},
			Dial: func(ctx context.Context, _ grpc.ClientStream) (net.Conn, error) { return dial(ctx, "") },
		}
		stream, err := cfg.Open(metadata.AppendToOutgoingContext(t.Context(), access.TokenHeader, oldToken), cc)
		if err != nil || stream.Without != nil {
			t.Fatal(err, stream)
		}
		defer stream.End()
		gate.SetTokens(only(t, newToken))
		revokedAt := time.Now()
		err = stream.Receive(func([]byte) error { return nil }) // ignores the farewell
		if status.Code(err) != codes.Unauthenticated || time.Since(revokedAt) > 3*time.Second {
			t.Errorf("the stream has ended after %v with %v", time.Since(revokedAt), err)
		}
	})
}

func TestClientsLeaveAWithdrawnNodeUntilItServesAgain(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		n := newNodes(t)
		var withdrawn atomic.Bool
		ready := func() error {
			if withdrawn.Load() {
				return errors.New("withdrawn")
			}
			return nil
		}
		leaving, other := &reserver{counters: perMinute(t, 1000)}, &reserver{counters: perMinute(t, 1000)}
		a := n.startWith("a", grpcfront.Config{Checker: fronttest.Node(leaving), Ready: ready})
		c := n.client("a", "b")
		h, _, err := c.Reserve(t.Context(), key(0))
		if err != nil {
			t.Fatal(err)
		}
		n.startWith("b", grpcfront.Config{Checker: fronttest.Node(other)})
		time.Sleep(2 * time.Second)

		withdrawn.Store(true)
		a.DismissStreams()
		time.Sleep(time.Millisecond)
		checkFor(t, c, 2*time.Second)
		h.Settle(812)
		time.Sleep(time.Second)
		leaving.want(t, 0)
		other.want(t, 812)
		if got := leaving.times(key(1).Key); got != 0 {
			t.Errorf("the withdrawn node got %d checks", got)
		}

		withdrawn.Store(false)
		time.Sleep(2 * time.Second)
		n.stop("b")
		checkFor(t, c, 100*time.Millisecond)
	})
}

func TestADryRunWithARejectedTokenFails(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		n := newNodes(t)
		n.startWith("a", grpcfront.Config{Checker: fronttest.Node(perMinute(t, 1000)), Access: access.NewGate(access.Ignored, only(t, newToken))})
		c := n.clientWith(func() string { return oldToken }, "a")
		dryRun := limit.Request{Key: "ann", Limit: &limit.CallerLimit{Name: "search", Limit: 1, Window: time.Minute, Shadow: true}}
		for range 2 { // while the client connects, and afterwards
			if _, err := c.Check(t.Context(), dryRun); !errors.Is(err, client.ErrUnavailable) {
				t.Errorf("got the error %v, want ErrUnavailable", err)
			}
			time.Sleep(time.Second)
		}
	})
}
