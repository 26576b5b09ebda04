package envoy

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"os"
	"strings"
	"sync"
	"testing"

	common "github.com/envoyproxy/go-control-plane/envoy/extensions/common/ratelimit/v3"
	discovery "github.com/envoyproxy/go-control-plane/envoy/service/discovery/v3"
	rls "github.com/envoyproxy/go-control-plane/envoy/service/ratelimit/v3"
	"github.com/envoyproxy/go-control-plane/pkg/cache/types"
	"github.com/envoyproxy/go-control-plane/pkg/cache/v3"
	"github.com/envoyproxy/go-control-plane/pkg/resource/v3"
	ads "github.com/envoyproxy/go-control-plane/pkg/server/v3"
	config "github.com/envoyproxy/go-control-plane/ratelimit/config/ratelimit/v3"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"

	"github.com/ringlimit/ringlimit/internal/server"
	"github.com/ringlimit/ringlimit/internal/server/servertest"
	"github.com/ringlimit/ringlimit/internal/testkit/hosttest"
	"github.com/ringlimit/ringlimit/internal/testkit/leakcheck"
	"github.com/ringlimit/ringlimit/internal/testkit/longtest"
	"github.com/ringlimit/ringlimit/internal/transport/tlsfile/testca"
)

func TestMain(m *testing.M) { os.Exit(leakcheck.Run(m)) }

// replica runs a server in Envoy mode until the test ends, on free ports unless vars say otherwise.
func replica(t *testing.T, vars ...string) server.Addresses {
	t.Helper()
	at, _ := startReplica(t.Context(), t, t.Output(), vars...)
	return at
}

// startReplica is like replica, but runs the server until ctx ends. wait returns when the server has stopped.
func startReplica(ctx context.Context, t *testing.T, log io.Writer, vars ...string) (at server.Addresses, wait func()) {
	t.Helper()
	vars = servertest.EnvoyVariables(vars...)
	r, err := Configure(servertest.Environment(vars...), vars, log)
	if err != nil {
		t.Fatal(err)
	}
	return runReplica(ctx, t, r)
}

// runReplica runs a configured replica until ctx ends. wait returns when the server has stopped.
func runReplica(ctx context.Context, t *testing.T, r *Replica) (at server.Addresses, wait func()) {
	t.Helper()
	up := make(chan server.Addresses, 2)
	srv, err := r.NewServer(server.Options{OnUp: func(srv *server.Server) { up <- srv.Addresses() }})
	if err != nil {
		t.Fatal(err)
	}
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		err = srv.Run(ctx)
	}()
	wait = func() { <-ended }
	t.Cleanup(wait)
	select {
	case at = <-up:
	case <-ended:
		t.Fatal(err)
	}
	return at, wait
}

// controlPlane is an xDS server that wants client certificates, as Envoy Gateway's does.
type controlPlane struct {
	t         *testing.T
	ca        *testca.Authority
	address   string
	snapshots cache.SnapshotCache
	answers   sync.Map // the version that a client has named, and whether it has refused a later one
}

func (c *controlPlane) start() (stop func()) {
	l, err := net.Listen("tcp", c.address)
	if err != nil {
		c.t.Fatal(err)
	}
	c.address, c.snapshots = l.Addr().String(), cache.NewSnapshotCache(false, cache.IDHash{}, nil)
	s := grpc.NewServer(grpc.Creds(credentials.NewTLS(&tls.Config{
		Certificates: []tls.Certificate{c.ca.Pair("control.test")}, ClientCAs: c.ca.Pool(), ClientAuth: tls.RequireAndVerifyClientCert,
	})), grpc.StreamInterceptor(func(server any, stream grpc.ServerStream, _ *grpc.StreamServerInfo, handle grpc.StreamHandler) error {
		return handle(server, recordedStream{stream, &c.answers})
	}))
	discovery.RegisterAggregatedDiscoveryServiceServer(s, ads.NewServer(c.t.Context(), c.snapshots, ads.CallbackFuncs{}))
	go s.Serve(l)
	c.t.Cleanup(s.Stop)
	return s.Stop
}

// recordedStream stores the answers of a client. The library's own callback has another signature in each of its versions.
type recordedStream struct {
	grpc.ServerStream
	answers *sync.Map
}

func (s recordedStream) RecvMsg(message any) error {
	if err := s.ServerStream.RecvMsg(message); err != nil {
		return err
	}
	r := message.(*discovery.DiscoveryRequest)
	s.answers.Store(fmt.Sprint(r.VersionInfo, " ", strings.Contains(r.ErrorDetail.GetMessage(), "unit: is missing")), nil)
	return nil
}

// set has a domain with this limit, or none for nil.
func (c *controlPlane) set(version string, policy *config.RateLimitPolicy) {
	var domains []types.Resource
	if policy != nil {
		domains = append(domains, &config.RateLimitConfig{Name: "web", Domain: "web", Descriptors: []*config.RateLimitDescriptor{{Key: "user", RateLimit: policy}}})
	}
	snapshot, err := cache.NewSnapshot(version, map[resource.Type][]types.Resource{resource.RateLimitConfigType: domains})
	if err := errors.Join(err, c.snapshots.SetSnapshot(c.t.Context(), "envoy-ratelimit", snapshot)); err != nil {
		c.t.Fatal(err)
	}
}

func yearly(n uint32) *config.RateLimitPolicy {
	return &config.RateLimitPolicy{Unit: config.RateLimitUnit_YEAR, RequestsPerUnit: n}
}

// Two replicas with what Envoy Gateway gives its pods find each other, and follow its control plane.
func TestRatelimitBehindControlPlane(t *testing.T) {
	longtest.Skip(t)
	hosttest.NeedLoopbackRange(t) // each pod has its own address
	t.Parallel()
	plane := &controlPlane{t: t, ca: testca.New(), address: "127.0.0.1:0"}
	stop := plane.start()
	certs := t.TempDir()
	ca, cert, key := plane.ca.Files(t, certs, "ratelimit.test")
	network := fmt.Sprintf("127.%d.%d.", 1+rand.N(254), rand.N(256))
	pod := func(n string) server.Addresses {
		return replica(t, "CONFIG_TYPE=GRPC_XDS_SOTW", "CONFIG_GRPC_XDS_SERVER_URL="+plane.address, "CONFIG_GRPC_XDS_NODE_ID=envoy-ratelimit",
			"CONFIG_GRPC_XDS_SERVER_USE_TLS=true", "CONFIG_GRPC_XDS_CLIENT_TLS_CERT="+cert, "CONFIG_GRPC_XDS_CLIENT_TLS_KEY="+key, "CONFIG_GRPC_XDS_SERVER_TLS_CACERT="+ca,
			"GRPC_SERVER_USE_TLS=true", "GRPC_SERVER_TLS_CERT="+cert, "GRPC_SERVER_TLS_KEY="+key, "GRPC_CLIENT_TLS_CACERT="+ca, "GRPC_CLIENT_TLS_SAN=envoy.test",
			"GRPC_HOST="+network+n, "GRPC_PORT=8081", "HOSTNAME=envoy-ratelimit-7d9c6b5f4d-x2x9"+n,
			"KUBERNETES_SERVICE_HOST=unused", "ENVOY_RATELIMIT_SERVICE_HOST="+network+"4")
	}
	first := pod("4")
	servertest.AwaitPage(t, first.HTTP+"/healthcheck", "^500")
	servertest.ExpectCalls(t, first.HTTP, "503")
	plane.set("1", yearly(2))
	servertest.AwaitPage(t, first.HTTP+"/healthcheck", "^200")
	servertest.ExpectCalls(t, first.HTTP, "200")

	plane.ca.Files(t, certs, "ratelimit.test") // renewed: the next pod never sees the key that the cluster began with
	servertest.AwaitPage(t, first.Admin+"/v1/members", `"secrets":\["\w+","\w+"\]`)
	second := pod("5")
	servertest.ExpectCalls(t, second.HTTP, "200", "429")
	for shown, served := range map[string]bool{"envoy.test": true, "other.test": false, "": false} {
		if err := callWith(t, second.GRPC, plane.ca, shown); served != (err == nil) {
			t.Errorf("with the certificate %q: %v", shown, err)
		}
	}

	plane.set("2", &config.RateLimitPolicy{RequestsPerUnit: 9})
	servertest.AwaitPage(t, first.Admin+"/metrics", "ratelimit_service_config_load_error 1")
	servertest.ExpectCalls(t, first.HTTP, "429")
	servertest.AwaitPage(t, first.Admin+"/metrics", `ringlimit_rules_file\{state="broken"\} 1`)
	plane.set("3", yearly(3))
	servertest.AwaitPage(t, first.Admin+"/metrics", "ratelimit_service_config_load_success 2")
	servertest.AwaitPage(t, first.Admin+"/metrics", `ringlimit_rules_file\{state="applied"\} 1`)
	for _, answer := range []string{"1 false", "1 true"} {
		if _, ok := plane.answers.Load(answer); !ok {
			t.Errorf("the server has not heard %q", answer)
		}
	}
	stop()
	servertest.ExpectCalls(t, first.HTTP, "200", "429")
	plane.start()
	plane.set("3", nil) // a server that starts anew counts its versions anew
	servertest.AwaitPage(t, first.Admin+"/v1/domains/web", "^404")
}

func callWith(t *testing.T, address string, ca *testca.Authority, name string) error {
	cfg := &tls.Config{RootCAs: ca.Pool(), ServerName: "ratelimit.test"}
	if name != "" {
		cfg.Certificates = []tls.Certificate{ca.Pair(name)}
	}
	conn, err := grpc.NewClient(address, grpc.WithTransportCredentials(credentials.NewTLS(cfg)))
	if err != nil {
		return err
	}
	defer conn.Close()
	answer, err := rls.NewRateLimitServiceClient(conn).ShouldRateLimit(t.Context(), &rls.RateLimitRequest{Domain: "web", Descriptors: []*common.RateLimitDescriptor{{}}})
	if err == nil && answer.GetOverallCode() != rls.RateLimitResponse_OK { // no limit applies, so the caller was refused
		return fmt.Errorf("the answer is %v", answer.GetOverallCode())
	}
	return err
}

func TestMaxRetryWaitNeedsNoOtherHeaderSetting(t *testing.T) {
	root := t.TempDir()
	servertest.Mount(t, root, "0")
	at := replica(t, "RUNTIME_ROOT="+root, "RINGLIMIT_MAX_RETRY_WAIT=1m")
	servertest.AwaitPage(t, at.HTTP+"/healthcheck", "^200 OK OK$")
	got := servertest.Page(t, at.HTTP+"/json", `{"domain":"web","descriptors":[{"entries":[{"key":"user","value":"ann"}]}]}`)
	if !strings.HasPrefix(got, "429") || !strings.Contains(got, "X-Should-Retry") {
		t.Errorf("got %s, want a denial with X-Should-Retry", got)
	}
}
