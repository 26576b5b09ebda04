package client_test

import (
	"context"
	"errors"
	"net"
	"sync"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/test/bufconn"

	ringlimitv1 "github.com/ringlimit/ringlimit/api/ringlimit/v1"
	"github.com/ringlimit/ringlimit/client"
	"github.com/ringlimit/ringlimit/limit"
)

// oldNode knows no partial refunds: it finds neither a check nor a refund in the call, and
// misses the key of a check. Other refunds it gives.
type oldNode struct {
	ringlimitv1.UnimplementedRateLimiterServer
}

func (oldNode) CheckStream(s grpc.BidiStreamingServer[ringlimitv1.CheckStreamRequest, ringlimitv1.CheckStreamResponse]) error {
	if err := s.SendHeader(metadata.MD{}); err != nil {
		return err
	}
	for taken := uint64(1); ; taken++ {
		m, err := s.Recv()
		if err != nil {
			return nil
		}
		answer := &ringlimitv1.CheckStreamResponse{Taken: taken}
		for _, call := range m.Calls {
			reply := &ringlimitv1.Reply{Id: call.Id, Reply: &ringlimitv1.Reply_Verdict{Verdict: &ringlimitv1.Verdict{Allowed: true}}}
			if call.GetRefund() == nil {
				reply.Reply = &ringlimitv1.Reply_Error{Error: &ringlimitv1.Error{
					Code: int32(codes.InvalidArgument), Field: "key", Message: "key: is missing or empty; it must name who is limited",
				}}
			}
			answer.Replies = append(answer.Replies, reply)
		}
		if err := s.Send(answer); err != nil {
			return err
		}
	}
}

// A node that cannot give back to some of the limits gives back to none, and the error
// does not complain of a key that is there.
func TestPartialRefundOfAnOldNode(t *testing.T) {
	server, l := grpc.NewServer(), bufconn.Listen(1<<20)
	ringlimitv1.RegisterRateLimiterServer(server, oldNode{})
	var serving sync.WaitGroup
	serving.Go(func() { _ = server.Serve(l) })
	defer serving.Wait()
	defer server.Stop()
	c, err := client.New(client.Config{
		Addresses: []string{"passthrough:///old"},
		Dial:      func(ctx context.Context, _ string) (net.Conn, error) { return l.DialContext(ctx) },
	})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	charged := limit.Verdict{Allowed: true, Source: limit.SourceForwarded, Rule: &limit.Rule{Name: "charged"}}
	uncharged := limit.Verdict{Source: limit.SourceForwarded, Rule: &limit.Rule{Name: "dry run", Shadow: true}}
	if _, err := c.RefundCharged(t.Context(), limit.Request{Key: "k"}, limit.Combine([]limit.Verdict{charged, charged})); err != nil {
		t.Errorf("a refund for all: %v", err)
	}
	_, err = c.RefundCharged(t.Context(), limit.Request{Key: "k"}, limit.Combine([]limit.Verdict{charged, uncharged}))
	if node, ok := errors.AsType[*client.NodeError](err); !ok || node.Code != codes.Unimplemented {
		t.Errorf("a refund for some: %v", err)
	}
}
