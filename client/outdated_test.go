package client_test

import (
	"context"
	"errors"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/test/bufconn"

	ringlimitv1 "github.com/ringlimit/ringlimit/api/ringlimit/v1"
	"github.com/ringlimit/ringlimit/client"
	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
	"github.com/ringlimit/ringlimit/internal/transport/wire"
	"github.com/ringlimit/ringlimit/limit"
)

// releasedNode announces no protocol until it is upgraded. It allows every call on a stream.
type releasedNode struct {
	ringlimitv1.UnimplementedRateLimiterServer
	upgraded atomic.Bool
	calls    atomic.Int64
}

func (n *releasedNode) CheckStream(s grpc.BidiStreamingServer[ringlimitv1.CheckStreamRequest, ringlimitv1.CheckStreamResponse]) error {
	header := metadata.MD{}
	if n.upgraded.Load() {
		header.Set(wire.ProtocolHeader, "1")
	}
	err := s.SendHeader(header)
	for taken := uint64(1); err == nil; taken++ {
		var m *ringlimitv1.CheckStreamRequest
		m, err = s.Recv()
		answer := &ringlimitv1.CheckStreamResponse{Taken: taken}
		for _, call := range m.GetCalls() {
			n.calls.Add(1)
			allowed := &ringlimitv1.Reply_Verdict{Verdict: &ringlimitv1.Verdict{Allowed: true}}
			answer.Replies = append(answer.Replies, &ringlimitv1.Reply{Id: call.Id, Reply: allowed})
		}
		err = errors.Join(err, s.Send(answer))
	}
	return err
}

// startReleased returns a node at the address "old", and a client of it and of the named other nodes.
func startReleased(t *testing.T, n *nodes, others ...string) (*releasedNode, *client.Client) {
	node := new(releasedNode)
	server := grpc.NewServer()
	ringlimitv1.RegisterRateLimiterServer(server, node)
	listener := bufconn.Listen(1 << 20)
	go server.Serve(listener)
	t.Cleanup(server.Stop)
	cfg := client.Config{Addresses: []string{"passthrough:///old"}}
	for _, name := range others {
		cfg.Addresses = append(cfg.Addresses, "passthrough:///"+name)
	}
	cfg.Dial = func(ctx context.Context, name string) (net.Conn, error) {
		if name == "old" {
			return listener.DialContext(ctx)
		}
		return n.dial(ctx, name)
	}
	c, err := client.New(cfg)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Close)
	return node, c
}

func TestEveryCallToAnOutdatedNodeSaysToUpgradeIt(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		node, c := startReleased(t, newNodes(t))
		ctx := t.Context()
		dryRun := limit.Request{Key: "ann", Limit: &limit.CallerLimit{Name: "a", Limit: 1, Window: time.Hour, Shadow: true}}
		errs := map[string]error{}
		_, errs["Check"] = c.Check(ctx, dryRun)
		_, errs["CheckBatch"] = c.CheckBatch(ctx, []limit.Request{dryRun})
		_, _, errs["Reserve"] = c.Reserve(ctx, dryRun)
		_, errs["Wait"] = c.Wait(ctx, dryRun)
		_, errs["Refund"] = c.Refund(ctx, dryRun)
		_, errs["Reset"] = c.Reset(ctx, dryRun, "")
		_, errs["Usage"] = c.Usage(ctx, dryRun)
		for method, err := range errs {
			refusal, ok := errors.AsType[*client.NodeError](err)
			if !ok || refusal.Code != codes.Unimplemented || !strings.Contains(err.Error(), "old runs a release before 0.9.0; upgrade the nodes") {
				t.Errorf("%s: %v", method, err)
			}
		}
		if calls := node.calls.Load(); calls != 0 {
			t.Errorf("the node got %d calls", calls)
		}

		node.upgraded.Store(true)
		time.Sleep(2 * time.Second)
		if v, err := c.Check(ctx, key(1)); err != nil || !v.Allowed {
			t.Errorf("after the upgrade: %+v, %v", v, err)
		}
	})
}

func TestCallsAvoidAnOutdatedNode(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		n := newNodes(t)
		n.start("new", perMinute(t, 100))
		node, c := startReleased(t, n, "new")
		for i := range 50 {
			if _, err := c.Check(t.Context(), key(i)); err != nil {
				t.Fatal(err)
			}
			time.Sleep(100 * time.Millisecond)
		}
		if calls := node.calls.Load(); calls != 0 {
			t.Errorf("the outdated node got %d calls", calls)
		}

		n.stop("new")
		time.Sleep(10 * time.Second)
		if _, err := c.Check(t.Context(), key(0)); !errors.Is(err, client.ErrUnavailable) {
			t.Errorf("when the newer node is down: got %v, want an outage", err)
		}
	})
}
