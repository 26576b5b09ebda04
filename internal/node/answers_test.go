package node

import (
	"context"
	"fmt"
	"net"
	"strings"
	"sync"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/status"
	"google.golang.org/grpc/test/bufconn"
	"google.golang.org/protobuf/proto"

	ringlimitv1 "github.com/ringlimit/ringlimit/api/ringlimit/v1"
	"github.com/ringlimit/ringlimit/internal/front/grpcfront"
	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
	"github.com/ringlimit/ringlimit/internal/testkit/longtest"
	"github.com/ringlimit/ringlimit/limit"
)

// worstRules have a request pass as many limits as it may, with the longest names and
// numbers: 64 each of a client, its tier and the default tier.
func worstRules() string {
	var b strings.Builder
	for of, entity := range []string{"tiers:\n  default:\n", "  free:\n", "clients:\n  worst:\n    tier: free\n    rules:\n"} {
		b.WriteString(entity)
		for i := range limit.MaxLimits / 3 {
			fmt.Fprintf(&b, "    - {name: %s%03d, by: [attribute a%d_%d], shadow: %v, algorithm: token_bucket, limit: 900000000000, window: 8000h}\n",
				strings.Repeat("n", 125), i, of, i/16, i%16 >= 8)
		}
	}
	return b.String()
}

func worstChecks(n int) *ringlimitv1.CheckBatchRequest {
	attributes := map[string]string{}
	for of := range 3 {
		for i := range 4 {
			attributes[fmt.Sprintf("a%d_%d", of, i)] = "x"
		}
	}
	var ask ringlimitv1.CheckBatchRequest
	for range n {
		ask.Checks = append(ask.Checks, &ringlimitv1.CheckRequest{Key: "worst", Attributes: attributes, Cost: proto.Int64(1_000_000)})
	}
	return &ask
}

// A batch is charged only if its answer reaches a client that takes 4 MiB, as those of
// gRPC do: the largest that is not refused does, and a larger one costs nothing.
func TestLongAnswersAreNotCharged(t *testing.T) {
	longtest.Skip(t)
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		nodes := cluster(t, newMemory(), 1, parseRules(t, worstRules()))
		ask := throughGRPC(t, nodes[0])
		look := limit.Request{Key: "worst", Attributes: worstChecks(1).Checks[0].Attributes, Peek: true, Cost: 1}
		if v := check(t, nodes[0], look); len(v.Limits()) != limit.MaxLimits {
			t.Fatalf("a request has %d limits", len(v.Limits()))
		}
		used := func() int64 {
			v := check(t, nodes[0], look)
			first := v.Limits()[0]
			return (first.Limit - first.Remaining) / 1_000_000
		}
		most := 0 // that were taken
		for few, many := 1, 1001; many-few > 1; {
			n, before := (few+many)/2, used()
			got, err := ask.CheckBatch(t.Context(), worstChecks(n))
			switch charged := used() - before; {
			case err == nil:
				few, most = n, n
				if len(got.Results) != n || charged != int64(n) {
					t.Errorf("%d checks have %d results, and charged %d", n, len(got.Results), charged)
				}
			case status.Code(err) != codes.InvalidArgument || !strings.Contains(err.Error(), "split the batch") || charged != 0:
				t.Fatalf("%d checks charged %d: %v", n, charged, err)
			default:
				many = n
			}
		}
		if most < 50 || most == 1000 {
			t.Errorf("%d checks are the most", most)
		}
		stop(t, nodes...)
	})
}

// throughGRPC is a client of the node's gRPC door as other programs have it.
func throughGRPC(t *testing.T, n *Node) ringlimitv1.RateLimiterClient {
	t.Helper()
	door, l := grpcfront.New(grpcfront.Config{Checker: n}), bufconn.Listen(1<<20)
	var serving sync.WaitGroup
	serving.Go(func() { _ = door.Serve(l) })
	cc, err := grpc.NewClient("passthrough:///door", grpc.WithTransportCredentials(insecure.NewCredentials()),
		grpc.WithContextDialer(func(ctx context.Context, _ string) (net.Conn, error) { return l.DialContext(ctx) }))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		cc.Close()
		door.Stop(context.Background())
		serving.Wait()
	})
	return ringlimitv1.NewRateLimiterClient(cc)
}
