// Package xds gets Envoy's rate limits from a control plane: the resource RateLimitConfig, on an aggregated
// stream (ADS), each time the state of the world.
package xds

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"strings"
	"time"

	core "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	discovery "github.com/envoyproxy/go-control-plane/envoy/service/discovery/v3"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/encoding"
	"google.golang.org/grpc/keepalive"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/known/structpb"

	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/timing"
)

const typeURL = "type.googleapis.com/ratelimit.config.ratelimit.v3.RateLimitConfig"

// Client follows one control plane.
type Client struct {
	Server   string             // a target of gRPC, such as host:port
	TLS      func() *tls.Config // for the next connection; nil: plain text
	NodeID   string
	Metadata map[string]string // of the node
	Headers  map[string]string
	Merge    bool // see rules.ParseDomains
	// Apply puts a version in force, or hears why it is none. What it returns is told to the server.
	Apply  func(version string, set *rules.Set, err error) error
	Logger *slog.Logger

	MaxMessage int // bytes of a response; 0: 64 MiB
	// The pause before a new stream doubles from FirstPause to LongestPause; 0: 100 ms and 5 s.
	FirstPause, LongestPause time.Duration

	dialOptions []grpc.DialOption // lets tests connect without a network
}

const (
	defaultFirstPause   = 100 * time.Millisecond
	defaultLongestPause = 5 * time.Second
	defaultMaxMessage   = 64 << 20
	// A server may answer a refusal with the same resources at once, for ever.
	refusalPause = time.Second
	// maxDetail bounds the reason that the server gets with a refusal.
	maxDetail = 4 << 10
	// A server that has vanished is noticed by a ping. Servers of gRPC throw out clients that ping more often.
	pingAfter = 5*time.Minute + time.Second
)

// Run keeps a stream to the server until ctx ends. Without one, the last version stays active.
func (c *Client) Run(ctx context.Context) {
	first := max(cmp.Or(c.FirstPause, defaultFirstPause), time.Millisecond)
	longest := max(cmp.Or(c.LongestPause, defaultLongestPause), first)
	told := ""
	for between := first; ; between = min(2*between, longest) {
		err := c.follow(ctx, func() { between, told = first, "" })
		if ctx.Err() != nil {
			return
		}
		if told != err.Error() {
			told = err.Error()
			c.report(err)
		}
		_ = timing.Sleep(ctx, between/2+rand.N(between/2))
	}
}

// report logs why a stream has ended. gRPC ends a stream when the header of a message announces too many bytes,
// so that version can only be reported here, and not refused to the server.
func (c *Client) report(err error) {
	c.Logger.Warn("no stream to the xDS server; the previous limits stay active", "server", c.Server, "error", err)
	if status.Code(err) == codes.ResourceExhausted && strings.Contains(err.Error(), "larger than max") {
		_ = c.Apply("unknown", nil, fmt.Errorf("the response has more than %d bytes; XDS_CLIENT_MAX_MSG_SIZE_IN_BYTES sets this limit", c.maxMessage()))
	}
}

func (c *Client) maxMessage() int {
	if c.MaxMessage <= 0 {
		return defaultMaxMessage
	}
	return c.MaxMessage
}

// follow serves one stream to its end, and calls heard for each response. It begins without a version: a
// server that was restarted may have given the last one's name to other limits.
func (c *Client) follow(ctx context.Context, heard func()) error {
	conn, err := c.dial()
	if err != nil {
		return err
	}
	defer func() { _ = conn.Close() }()
	stream, err := discovery.NewAggregatedDiscoveryServiceClient(conn).StreamAggregatedResources(metadata.NewOutgoingContext(ctx, metadata.New(c.Headers)))
	if err != nil {
		return err
	}
	var version, nonce string
	var last response // without its resources
	var refusal error
	for {
		ask := &discovery.DiscoveryRequest{Node: c.node(), TypeUrl: typeURL, VersionInfo: version, ResponseNonce: nonce}
		if refusal != nil {
			ask.ErrorDetail = status.Newf(codes.InvalidArgument, "%.*s", maxDetail, strings.ToValidUTF8(refusal.Error(), "?")).Proto()
		}
		_ = stream.Send(ask) // RecvMsg tells why it has failed
		var resp response
		if err := stream.RecvMsg(&resp); err != nil {
			return err
		}
		heard()
		nonce = resp.nonce
		if refusal != nil && resp.version == last.version && resp.sum == last.sum {
			_ = timing.Sleep(ctx, refusalPause)
			if last.problem != nil {
				continue // the same resources have the same problem; a failure of Apply may pass
			}
		}
		set, problem := resp.parse(c.Merge)
		refusal = c.Apply(resp.version, set, problem)
		if refusal == nil {
			version = resp.version
		}
		if _, invalid := errors.AsType[*rules.Error](refusal); invalid {
			problem = refusal
		}
		last = response{version: resp.version, sum: resp.sum, problem: problem}
	}
}

func (c *Client) dial() (*grpc.ClientConn, error) {
	creds := insecure.NewCredentials()
	if c.TLS != nil {
		creds = credentials.NewTLS(c.TLS())
	}
	options := []grpc.DialOption{
		grpc.WithTransportCredentials(creds),
		grpc.WithDisableServiceConfig(),
		grpc.WithKeepaliveParams(keepalive.ClientParameters{Time: pingAfter}),
		grpc.WithDefaultCallOptions(grpc.MaxCallRecvMsgSize(c.maxMessage()), grpc.ForceCodecV2(codec{encoding.GetCodecV2("proto")})),
	}
	return grpc.NewClient(c.Server, append(options, c.dialOptions...)...)
}

func (c *Client) node() *core.Node {
	fields := map[string]*structpb.Value{}
	for name, value := range c.Metadata {
		fields[name] = structpb.NewStringValue(value)
	}
	return &core.Node{Id: c.NodeID, Metadata: &structpb.Struct{Fields: fields}}
}
