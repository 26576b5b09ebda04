package server

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"google.golang.org/grpc/test/bufconn"

	"github.com/ringlimit/ringlimit/client"
	"github.com/ringlimit/ringlimit/internal/front/grpcfront"
	"github.com/ringlimit/ringlimit/internal/node"
	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
	"github.com/ringlimit/ringlimit/limit"
)

func TestAWithdrawnNodeSendsItsClientsAway(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		node, err := node.Start(t.Context(), node.Config{Name: "a", NoPorts: true, Logger: slog.New(slog.DiscardHandler)})
		if err != nil {
			t.Fatal(err)
		}
		defer node.Leave(context.Background())
		proxy := new(NodeProxy)
		proxy.current.Store(node)
		streams := grpcfront.New(grpcfront.Config{Checker: node, Ready: proxy.acceptsStreams})
		defer streams.Stop(context.Background())
		listener := bufconn.Listen(1 << 20)
		go streams.Serve(listener)
		c, err := client.New(client.Config{
			Addresses: []string{"passthrough:///a"},
			Dial:      func(ctx context.Context, _ string) (net.Conn, error) { return listener.DialContext(ctx) },
		})
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()

		for i, withdrawn := range []error{nil, errors.New("this node has withdrawn"), nil} {
			proxy.dismissal.update(withdrawn, streams)
			time.Sleep(2 * time.Second)
			_, err := c.Check(t.Context(), limit.Request{Key: "a", Limit: &limit.CallerLimit{Name: "ip", Limit: 5, Window: time.Hour}})
			if (err == nil) != (withdrawn == nil) || err != nil && !strings.Contains(err.Error(), withdrawn.Error()) {
				t.Errorf("step %d: the check returns %v", i, err)
			}
			wantClosed := 0
			if withdrawn != nil {
				wantClosed = closesPerUpdate
			}
			if closed := closingResponses(proxy, 100); closed != wantClosed {
				t.Errorf("step %d: %d responses close their connections, want %d", i, closed, wantClosed)
			}
		}
	})
}

func closingResponses(proxy *NodeProxy, requests int) (closing int) {
	for range requests {
		w := httptest.NewRecorder()
		proxy.CloseWhenDraining(http.NotFoundHandler()).ServeHTTP(w, new(http.Request))
		if w.Header().Get("Connection") == "close" && w.Header().Get("Ringlimit-Draining") == "1" {
			closing++
		}
	}
	return closing
}
