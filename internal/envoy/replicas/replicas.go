// Package replicas lets nodes find each other through the load balancer in front of their gRPC port. The
// manifests of Envoy's rate limit service have nothing else: no headless service, no port for gossip, and no
// right to list pods. Each connection leads to some replica, which says where it gossips. That is a hint
// and no more: the gossip itself finds out whether the two belong together.
package replicas

import (
	"context"
	"crypto/tls"
	"slices"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/metadata"
	"google.golang.org/protobuf/types/known/emptypb"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"github.com/ringlimit/ringlimit/internal/transport/grpcguard"
)

const service, method = "ringlimit.internal.Replica", "GossipHost"

// The header stateKey of an answer says whether the replica serves.
const (
	stateKey     = "ringlimit-state"
	stateServing = "serving"
	stateWaiting = "waiting"
)

// Register has a server tell the host at which its node gossips, and whether the node serves.
func Register(server grpc.ServiceRegistrar, describe func() (host string, serves bool, err error)) {
	answer := func(_ any, ctx context.Context, read func(any) error, _ grpc.UnaryServerInterceptor) (any, error) {
		if err := read(new(emptypb.Empty)); err != nil {
			return nil, err
		}
		host, serves, err := describe()
		if err != nil {
			return nil, err
		}
		state := stateWaiting
		if serves {
			state = stateServing
		}
		return wrapperspb.String(host), grpc.SetHeader(ctx, metadata.Pairs(stateKey, state))
	}
	grpcguard.Public(server).RegisterService(&grpc.ServiceDesc{ServiceName: service, Methods: []grpc.MethodDesc{{MethodName: method, Handler: answer}}}, nil)
}

// reply is what a replica says about itself.
type reply struct {
	host   string
	serves bool
}

func (f *Finder) ask(ctx context.Context, address string) (reply, error) {
	shown := insecure.NewCredentials()
	if f.TLS {
		shown = credentials.NewTLS(&tls.Config{InsecureSkipVerify: true}) // nothing is sent, and the answer is a hint
	}
	options := []grpc.DialOption{grpc.WithTransportCredentials(shown), grpc.WithNoProxy()}
	if f.Dial != nil {
		options = append(options, grpc.WithContextDialer(f.Dial))
	}
	conn, err := grpc.NewClient("passthrough:///"+address, options...)
	if err != nil {
		return reply{}, err
	}
	defer func() { _ = conn.Close() }()
	var host wrapperspb.StringValue
	var header metadata.MD
	err = conn.Invoke(ctx, "/"+service+"/"+method, new(emptypb.Empty), &host, grpc.Header(&header))
	return reply{host.Value, slices.Contains(header.Get(stateKey), stateServing)}, err
}
