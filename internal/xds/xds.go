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
	"slices"
	"time"

	core "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	discovery "github.com/envoyproxy/go-control-plane/envoy/service/discovery/v3"
	config "github.com/envoyproxy/go-control-plane/ratelimit/config/ratelimit/v3"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/keepalive"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/types/known/anypb"
	"google.golang.org/protobuf/types/known/structpb"

	"github.com/ringlimit/ringlimit/rules"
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
}

const (
	firstPause, longestPause = 100 * time.Millisecond, 5 * time.Second
	// A server may answer a refusal with the same version at once, for ever.
	refusalPause = time.Second
	maxMessage   = 64 << 20
	// A server that has vanished is noticed by a ping. Servers of gRPC throw out clients that ping more often.
	pingAfter = 5*time.Minute + time.Second
)

// Run keeps a stream to the server until ctx ends. Without one, the last version stays in force.
func (c *Client) Run(ctx context.Context) {
	told := ""
	for between := firstPause; ; between = min(2*between, longestPause) {
		err := c.follow(ctx, func() { between, told = firstPause, "" })
		if ctx.Err() != nil {
			return
		}
		if told != err.Error() {
			told = err.Error()
			c.Logger.Warn("no stream to the xDS server; the limits stay as they are", "server", c.Server, "error", err)
		}
		pause(ctx, between/2+rand.N(between/2))
	}
}

func pause(ctx context.Context, d time.Duration) {
	select {
	case <-time.After(d):
	case <-ctx.Done():
	}
}

// follow serves one stream to its end, and calls heard for each response. It begins without a version: a
// server that was restarted may have given the last one's name to other limits.
func (c *Client) follow(ctx context.Context, heard func()) error {
	conn, err := c.dial()
	if err != nil {
		return err
	}
	defer conn.Close()
	stream, err := discovery.NewAggregatedDiscoveryServiceClient(conn).StreamAggregatedResources(metadata.NewOutgoingContext(ctx, metadata.New(c.Headers)))
	if err != nil {
		return err
	}
	var version, nonce, last string
	var refusal error
	for {
		ask := &discovery.DiscoveryRequest{Node: c.node(), TypeUrl: typeURL, VersionInfo: version, ResponseNonce: nonce}
		if refusal != nil {
			ask.ErrorDetail = status.New(codes.InvalidArgument, refusal.Error()).Proto()
		}
		_ = stream.Send(ask) // Recv tells why it has failed
		resp, err := stream.Recv()
		if err != nil {
			return err
		}
		heard()
		nonce = resp.Nonce
		if refusal != nil && resp.VersionInfo == last {
			pause(ctx, refusalPause)
			if _, invalid := errors.AsType[*rules.Error](refusal); invalid {
				continue // other reasons may pass
			}
		}
		set, err := parse(resp.Resources, c.Merge)
		if refusal = c.Apply(resp.VersionInfo, set, err); refusal == nil {
			version = resp.VersionInfo
		}
		last = resp.VersionInfo
	}
}

func (c *Client) dial() (*grpc.ClientConn, error) {
	shown := insecure.NewCredentials()
	if c.TLS != nil {
		shown = credentials.NewTLS(c.TLS())
	}
	return grpc.NewClient(c.Server, grpc.WithTransportCredentials(shown), grpc.WithDisableServiceConfig(),
		grpc.WithKeepaliveParams(keepalive.ClientParameters{Time: pingAfter}),
		grpc.WithDefaultCallOptions(grpc.MaxCallRecvMsgSize(maxMessage)))
}

func (c *Client) node() *core.Node {
	fields := map[string]*structpb.Value{}
	for name, value := range c.Metadata {
		fields[name] = structpb.NewStringValue(value)
	}
	return &core.Node{Id: c.NodeID, Metadata: &structpb.Struct{Fields: fields}}
}

// parse reads resources as the files that they are in JSON, so that both meet the same checks.
func parse(resources []*anypb.Any, merge bool) (*rules.Set, error) {
	files := make([]rules.File, len(resources))
	for i, resource := range resources {
		var cfg config.RateLimitConfig
		err := resource.UnmarshalTo(&cfg)
		files[i].Name, cfg.Name = cmp.Or(cfg.Name, cfg.Domain), ""
		if err == nil {
			files[i].Data, err = protojson.MarshalOptions{UseProtoNames: true}.Marshal(&cfg)
		}
		if err != nil {
			return nil, fmt.Errorf("resource %d: %w", i+1, err)
		}
	}
	slices.SortFunc(files, func(a, b rules.File) int { return cmp.Compare(a.Name, b.Name) }) // all nodes have to merge alike
	return rules.ParseDomains(files, merge)
}
