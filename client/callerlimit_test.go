package client_test

import (
	"context"
	"errors"
	"io"
	"net"
	"strings"
	"sync"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/test/bufconn"

	ringlimitv1 "github.com/ringlimit/ringlimit/api/ringlimit/v1"
	"github.com/ringlimit/ringlimit/client"
	"github.com/ringlimit/ringlimit/limit"
)

// nodeWithoutLimits ignores the field limit, as version 0.2.0 does. It allows every request that has a key.
type nodeWithoutLimits struct {
	ringlimitv1.UnimplementedRateLimiterServer
}

var errMissingKey = &ringlimitv1.Error{
	Code: int32(codes.InvalidArgument), Field: "key", Message: "key: is missing or empty; it must name who is limited",
}

func (nodeWithoutLimits) CheckBatch(_ context.Context, m *ringlimitv1.CheckBatchRequest) (*ringlimitv1.CheckBatchResponse, error) {
	answer := new(ringlimitv1.CheckBatchResponse)
	for _, check := range m.Checks {
		result := &ringlimitv1.CheckResult{Result: &ringlimitv1.CheckResult_Verdict{Verdict: &ringlimitv1.Verdict{Allowed: true}}}
		if check.Key == "" {
			result.Result = &ringlimitv1.CheckResult_Error{Error: errMissingKey}
		}
		answer.Results = append(answer.Results, result)
	}
	return answer, nil
}

func (nodeWithoutLimits) CheckStream(s grpc.BidiStreamingServer[ringlimitv1.CheckStreamRequest, ringlimitv1.CheckStreamResponse]) error {
	if err := s.SendHeader(metadata.MD{}); err != nil {
		return err
	}
	for taken := uint64(1); ; taken++ {
		m, err := s.Recv()
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return err
		}
		answer := &ringlimitv1.CheckStreamResponse{Taken: taken}
		for _, call := range m.Calls {
			reply := &ringlimitv1.Reply{Id: call.Id, Reply: &ringlimitv1.Reply_Verdict{Verdict: &ringlimitv1.Verdict{Allowed: true}}}
			if call.GetCheck().GetKey()+call.GetRefund().GetKey()+call.GetReserve().GetKey() == "" {
				reply.Reply = &ringlimitv1.Reply_Error{Error: errMissingKey}
			}
			answer.Replies = append(answer.Replies, reply)
		}
		if err := s.Send(answer); err != nil {
			return err
		}
	}
}

func TestAnOldNodeRefusesACallerLimit(t *testing.T) {
	server, l := grpc.NewServer(), bufconn.Listen(1<<20)
	ringlimitv1.RegisterRateLimiterServer(server, nodeWithoutLimits{})
	var serving sync.WaitGroup
	serving.Go(func() { _ = server.Serve(l) })
	defer serving.Wait()
	defer server.Stop()
	c, err := client.New(client.Config{
		Addresses: []string{"passthrough:///old"}, Timeout: time.Minute, DialOptions: []grpc.DialOption{grpc.WithUserAgent("test")},
		Dial: func(ctx context.Context, _ string) (net.Conn, error) { return l.DialContext(ctx) },
	})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()

	req := limit.Request{Key: "k", Limit: &limit.CallerLimit{Name: "a", Algorithm: limit.TokenBucket, Limit: 1, Window: time.Second}}
	results, err := c.CheckBatch(t.Context(), []limit.Request{req, {Key: "k"}})
	if err != nil || !results[1].Verdict.Allowed {
		t.Fatal(results, err)
	}
	_, checkErr := c.Check(t.Context(), req)
	_, refundErr := c.Refund(t.Context(), req)
	_, _, reserveErr := c.Reserve(t.Context(), req)
	for i, err := range []error{results[0].Err, checkErr, refundErr, reserveErr} {
		refusal, ok := errors.AsType[*client.NodeError](err)
		if !ok || refusal.Code != codes.Unimplemented || !strings.Contains(err.Error(), "own limit; upgrade") {
			t.Errorf("call %d: %v", i, err)
		}
	}
	if _, uncertain := errors.AsType[*limit.RefundError](refundErr); uncertain {
		t.Errorf("the refused refund may not be retried: %v", refundErr)
	}
}
