// Package replicas lets nodes find each other through the load balancer in front of their gRPC port. The
// manifests of Envoy's rate limit service have nothing else: no headless service, no port for gossip, and no
// right to list pods. Each connection leads to some replica, which says where it gossips. That is a hint
// and no more: the gossip itself finds out whether the two belong together.
package replicas

import (
	"context"
	"crypto/tls"
	"math/rand/v2"
	"net"
	"regexp"
	"slices"
	"sync"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/protobuf/types/known/emptypb"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"github.com/ringlimit/ringlimit/internal/grpcguard"
)

const service, method = "ringlimit.internal.Replica", "GossipHost"

// Register has a server tell the host at which its node gossips.
func Register(server grpc.ServiceRegistrar, host func() (string, error)) {
	answer := func(_ any, _ context.Context, read func(any) error, _ grpc.UnaryServerInterceptor) (any, error) {
		if err := read(new(emptypb.Empty)); err != nil {
			return nil, err
		}
		is, err := host()
		return wrapperspb.String(is), err
	}
	grpcguard.Public(server).RegisterService(&grpc.ServiceDesc{ServiceName: service, Methods: []grpc.MethodDesc{{MethodName: method, Handler: answer}}}, nil)
}

// tries is how many connections Find makes. One may lead to the node itself, or to a replica of another
// program while the image changes.
const tries = 4

// Find returns the hosts of some replicas behind host:port.
func Find(ctx context.Context, address string, withTLS bool) (hosts []string, err error) {
	name, port, _ := net.SplitHostPort(address)
	ips, err := net.DefaultResolver.LookupHost(ctx, name)
	if err != nil {
		return nil, err
	}
	var found [tries]string
	var errs [tries]error
	var asking sync.WaitGroup
	for i, first := 0, rand.N(len(ips)); i < tries; i++ { // a headless service has an address for each replica
		asking.Go(func() { found[i], errs[i] = ask(ctx, net.JoinHostPort(ips[(first+i)%len(ips)], port), withTLS) })
	}
	asking.Wait()
	if hosts = slices.DeleteFunc(found[:], func(host string) bool { return host == "" }); len(hosts) == 0 {
		return nil, errs[0]
	}
	return hosts, nil
}

func ask(ctx context.Context, address string, withTLS bool) (string, error) {
	shown := insecure.NewCredentials()
	if withTLS {
		shown = credentials.NewTLS(&tls.Config{InsecureSkipVerify: true}) // nothing is sent, and the answer is a hint
	}
	conn, err := grpc.NewClient("passthrough:///"+address, grpc.WithTransportCredentials(shown), grpc.WithNoProxy())
	if err != nil {
		return "", err
	}
	defer conn.Close()
	var host wrapperspb.StringValue
	err = conn.Invoke(ctx, "/"+service+"/"+method, new(emptypb.Empty), &host)
	return host.Value, err
}

// podName has the name of the workload, and what a Deployment, DaemonSet or StatefulSet adds to it.
// Kubernetes makes up such endings without vowels.
var podName = regexp.MustCompile(`^(.+?)((-[b-df-hj-np-tv-xz24-9]{6,10})?-[b-df-hj-np-tv-xz24-9]{5}|-\d+)$`)

// Workload returns the name of what has made a pod. As a rule its service has the same.
func Workload(pod string) string {
	if parts := podName.FindStringSubmatch(pod); parts != nil {
		return parts[1]
	}
	return pod
}
