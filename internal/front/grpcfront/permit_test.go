package grpcfront

import (
	"context"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	ringlimitv1 "github.com/ringlimit/ringlimit/api/ringlimit/v1"
	"github.com/ringlimit/ringlimit/internal/front/access"
	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
)

func parseTokens(t *testing.T, file string) *access.Tokens {
	t.Helper()
	tokens, err := access.ParseTokens([]byte(file))
	if err != nil {
		t.Fatal(err)
	}
	return tokens
}

// The client of these streams ignores the farewell, and sends nothing more.
func TestAStreamEndsWhenItsPermissionsChange(t *testing.T) {
	for name, test := range map[string]struct {
		before, after string
		want          codes.Code // DeadlineExceeded if the stream stays open
	}{
		"the token is removed":   {gateway, checking, codes.Unauthenticated},
		"it may not check":       {gateway, gateway + " refund", codes.PermissionDenied},
		"it may not refund":      {gateway, gateway + " check", codes.Unavailable},
		"it may refund":          {gateway + " check", gateway, codes.Unavailable},
		"it may not read":        {gateway, gateway + " check refund", codes.DeadlineExceeded},
		"another token is added": {gateway, checking + "\n" + gateway, codes.DeadlineExceeded},
	} {
		t.Run(name, func(t *testing.T) {
			bubble.Test(t, func(t *testing.T) {
				cfg := config(limited(t, 10))
				cfg.Access = access.NewGate(access.Ignored, parseTokens(t, test.before))
				ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
				defer cancel()
				stream, err := client(t, cfg).CheckStream(metadata.AppendToOutgoingContext(ctx, access.TokenHeader, gateway))
				if err != nil {
					t.Fatal(err)
				}
				time.Sleep(time.Second)
				cfg.Access.SetTokens(parseTokens(t, test.before)) // only a later change matters
				time.Sleep(time.Second)
				cfg.Access.SetTokens(parseTokens(t, test.after))
				changedAt := time.Now()

				farewell, err := readToEnd(stream)
				if status.Code(err) != test.want {
					t.Fatalf("the stream has ended with %v, want %v", err, test.want)
				}
				ends := test.want != codes.DeadlineExceeded
				if farewell != ends || ends && time.Since(changedAt) != leaveWithin {
					t.Errorf("farewell: %v; the end came after %v", farewell, time.Since(changedAt))
				}
			})
		})
	}
}

func readToEnd(stream ringlimitv1.RateLimiter_CheckStreamClient) (farewell bool, _ error) {
	for {
		m, err := stream.Recv()
		if err != nil {
			return farewell, err
		}
		farewell = farewell || m.GetFarewell()
	}
}

func TestANodeThatTakesNoStreamsStillRejectsAWrongToken(t *testing.T) {
	cfg := config(limited(t, 10))
	cfg.Access = access.NewGate(access.Ignored, parseTokens(t, gateway))
	cfg.Ready = func() error { return context.Canceled }
	api := client(t, cfg)
	for token, want := range map[string]codes.Code{gateway: codes.Unavailable, checking: codes.Unauthenticated} {
		ctx := metadata.AppendToOutgoingContext(t.Context(), access.TokenHeader, token)
		if got := onStream(ctx, api, false); got != want {
			t.Errorf("%s: %v, want %v", token, got, want)
		}
	}
}

// wrappedStream hides gRPC's own stream type, as some interceptors for telemetry do.
type wrappedStream struct{ grpc.ServerStream }

func (s wrappedStream) Context() context.Context {
	ctx := s.ServerStream.Context()
	wrapped := struct{ grpc.ServerTransportStream }{grpc.ServerTransportStreamFromContext(ctx)}
	return grpc.NewContextWithServerTransportStream(ctx, wrapped)
}

func TestARevokedTokenStopsWorkingBehindAnInterceptor(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		cfg := config(limited(t, 10))
		cfg.Access = access.NewGate(access.Ignored, parseTokens(t, gateway))
		wrap := func(server any, s grpc.ServerStream, _ *grpc.StreamServerInfo, handle grpc.StreamHandler) error {
			return handle(server, wrappedStream{s})
		}
		cfg.Options = append(cfg.Options, grpc.ChainStreamInterceptor(wrap))
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		stream, err := client(t, cfg).CheckStream(metadata.AppendToOutgoingContext(ctx, access.TokenHeader, gateway))
		if err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Second)
		cfg.Access.SetTokens(parseTokens(t, checking))
		time.Sleep(leaveWithin + time.Second)

		if err := stream.Send(new(ringlimitv1.CheckStreamRequest)); err != nil {
			t.Fatal(err)
		}
		if _, err := readToEnd(stream); status.Code(err) != codes.Unauthenticated {
			t.Errorf("the stream has ended with %v, want Unauthenticated", err)
		}
	})
}
