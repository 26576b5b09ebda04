package grpcfront

import (
	"context"
	"io"
	"testing"

	"google.golang.org/grpc/codes"
	healthpb "google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	ringlimitv1 "github.com/ringlimit/ringlimit/api/ringlimit/v1"
	"github.com/ringlimit/ringlimit/internal/front/access"
	"github.com/ringlimit/ringlimit/internal/front/fronttest"
)

const (
	gateway  = "0123456789abcdef-gateway"
	checking = "0123456789abcdef-checking"
)

// What a token may do, it may by single calls and on a stream alike. Health is told to all.
func TestAccess(t *testing.T) {
	tokens, err := access.ParseTokens([]byte(gateway + "\n" + checking + " check"))
	if err != nil {
		t.Fatal(err)
	}
	c := &keeper{counters: limited(t, 10)}
	_, cc := serve(t, Config{Checker: fronttest.Node(c), Access: access.NewGate(access.Ignored, tokens)})
	api, holds := ringlimitv1.NewRateLimiterClient(cc), ringlimitv1.NewHoldsClient(cc)
	waiting := ringlimitv1.NewWaitingClient(cc)
	for token, want := range map[string]struct{ check, refund codes.Code }{
		"":        {codes.Unauthenticated, codes.Unauthenticated},
		"unknown": {codes.Unauthenticated, codes.Unauthenticated},
		checking:  {codes.OK, codes.PermissionDenied},
		gateway:   {codes.OK, codes.OK},
	} {
		ctx := metadata.AppendToOutgoingContext(t.Context(), access.TokenHeader, token)
		_, err := api.Check(ctx, &ringlimitv1.CheckRequest{Key: "a"})
		if status.Code(err) != want.check {
			t.Errorf("%q checks: %v", token, err)
		}
		if _, err := api.Refund(ctx, &ringlimitv1.RefundRequest{Key: "a"}); status.Code(err) != want.refund {
			t.Errorf("%q refunds: %v", token, err)
		}
		for _, err := range []error{
			errOf(holds.Reserve(ctx, &ringlimitv1.ReserveRequest{Key: "a"})),
			errOf(holds.Settle(ctx, &ringlimitv1.SettleRequest{Hold: "id"})),
			errOf(holds.Renew(ctx, &ringlimitv1.RenewRequest{Holds: []string{"id"}})),
			errOf(waiting.Acquire(ctx, &ringlimitv1.AcquireRequest{Checks: group("a")})),
			errOf(waiting.Pause(ctx, &ringlimitv1.PauseRequest{Checks: group("a")})),
		} {
			if status.Code(err) != want.check {
				t.Errorf("%q holds: %v", token, err)
			}
		}
		if got := onStream(ctx, api, false); got != want.check {
			t.Errorf("%q checks on a stream: %v", token, got)
		}
		if got := onStream(ctx, api, true); got != want.refund {
			t.Errorf("%q refunds on a stream: %v", token, got)
		}
		if _, err := healthpb.NewHealthClient(cc).Check(ctx, &healthpb.HealthCheckRequest{}); err != nil {
			t.Errorf("%q asks for the health: %v", token, err)
		}
	}
}

// onStream is how a stream answers one call.
func onStream(ctx context.Context, api ringlimitv1.RateLimiterClient, refund bool) codes.Code {
	stream, err := api.CheckStream(ctx)
	if err != nil {
		return status.Code(err)
	}
	call := &ringlimitv1.Call{Id: 1, Call: &ringlimitv1.Call_Check{Check: &ringlimitv1.CheckRequest{Key: "a"}}}
	if refund {
		call.Call = &ringlimitv1.Call_Refund{Refund: &ringlimitv1.RefundRequest{Key: "a"}}
	}
	_ = stream.Send(&ringlimitv1.CheckStreamRequest{Calls: []*ringlimitv1.Call{call}}) // Recv says why it fails
	_ = stream.CloseSend()
	code := codes.Unknown
	for {
		m, err := stream.Recv()
		if err == io.EOF {
			return code
		}
		if err != nil {
			return status.Code(err)
		}
		for _, r := range m.Replies {
			code = codes.Code(r.GetError().GetCode())
		}
	}
}
