package remote

import (
	"context"
	"net"
	"strings"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/test/bufconn"

	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
	"github.com/ringlimit/ringlimit/limit"
)

// serveOutdated accepts a stream, but announces no protocol.
func serveOutdated(_ any, call grpc.ServerStream) error {
	err := call.SendHeader(metadata.MD{})
	<-call.Context().Done()
	return err
}

func TestAnOutdatedServerIsNotAnOutage(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		server := grpc.NewServer(grpc.UnknownServiceHandler(serveOutdated))
		listener := bufconn.Listen(1 << 20)
		go server.Serve(listener)
		defer server.Stop()
		f := newFixture(t, nil, func(cfg *Config) {
			cfg.Client.Dial = func(ctx context.Context, _ string) (net.Conn, error) { return listener.DialContext(ctx) }
		})

		_, checkErr := f.Check(t.Context(), limit.Request{Key: "ann", Limit: declaredLimit})
		for _, err := range []error{checkErr, f.Refusal(t.Context(), declaredLimit)} {
			if !IsOutdated(err) || !strings.Contains(err.Error(), "upgrade the nodes") {
				t.Errorf("got %v, want advice to upgrade", err)
			}
		}
		expectResults(t, f.cfg.Metrics, 0, 0, 1)
	})
}
