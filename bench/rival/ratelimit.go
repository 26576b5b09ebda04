package rival

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"time"

	common "github.com/envoyproxy/go-control-plane/envoy/extensions/common/ratelimit/v3"
	rls "github.com/envoyproxy/go-control-plane/envoy/service/ratelimit/v3"

	"github.com/ringlimit/ringlimit/bench/load"
	"github.com/ringlimit/ringlimit/bench/profile"
)

// referenceModule is Envoy's own rate limit service.
const referenceModule = "github.com/envoyproxy/ratelimit/src/service_cmd@v1.4.1-0.20260122083618-3fb702589d36"

// rateLimitService starts servers of Envoy's rate limit protocol, and returns their addresses.
type rateLimitService func(ctx context.Context, env *Env) ([]string, error)

// domainText is a limit that is never reached. With it ringlimit makes copies, as it does by default.
const domainText = "{domain: bench, descriptors: [{key: user, rate_limit: {unit: hour, requests_per_unit: 1000000000}}]}"

// spawnService starts a program by the variables of Envoy's service, and returns the address of its gRPC
// port when it is healthy.
func spawnService(ctx context.Context, env *Env, command ...string) (*child, string, error) {
	if err := os.MkdirAll(filepath.Join(env.Dir, "limits", "config"), 0o700); err != nil {
		return nil, "", err
	}
	if _, err := env.write("limits/config/bench.yaml", domainText); err != nil {
		return nil, "", err
	}
	at, err := freeAddresses(3)
	if err != nil {
		return nil, "", err
	}
	variables := []string{"RUNTIME_ROOT=" + env.Dir, "RUNTIME_SUBDIRECTORY=limits", "USE_STATSD=false"}
	for i, prefix := range []string{"", "GRPC_", "DEBUG_"} {
		host, port, _ := net.SplitHostPort(at[i])
		variables = append(variables, prefix+"HOST="+host, prefix+"PORT="+port)
	}
	c, err := env.spawn("env", append(variables, command...)...)
	if err != nil {
		return nil, "", err
	}
	return c, at[1], c.awaitOK(ctx, "http://"+at[0]+"/healthcheck")
}

// awaitOK waits until the child answers 200 there.
func (c *child) awaitOK(ctx context.Context, url string) error {
	client := http.Client{Timeout: patience}
	for began := time.Now(); time.Since(began) < patience && ctx.Err() == nil; {
		if resp, err := client.Get(url); err == nil && resp.Body.Close() == nil && resp.StatusCode == http.StatusOK {
			return nil
		}
		select {
		case <-c.Done():
			return fmt.Errorf("it has ended: %s", tail(c.log))
		case <-time.After(50 * time.Millisecond):
		}
	}
	return fmt.Errorf("it is not ready: %s", tail(c.log))
}

// threeReplicas are processes of `ringlimit ratelimit`.
func threeReplicas(ctx context.Context, env *Env) ([]string, error) {
	var f Fleet
	join := ""
	for range nodes {
		c, _, err := spawnService(ctx, env, "RINGLIMIT_JOIN="+join, "RINGLIMIT_PEER=127.0.0.1:0", "RINGLIMIT_GOSSIP=127.0.0.1:0", "RINGLIMIT_ADMIN=127.0.0.1:0",
			"RINGLIMIT_DEADLINE="+deadline.String(), "RINGLIMIT_ENVOY_DEADLINE="+deadline.String(), env.Ringlimit, "ratelimit", "--output", "json")
		if err != nil {
			return nil, err
		}
		n := fleetNode{owns: true}
		if err := c.unmarshalLine(ctx, &n); err != nil {
			return nil, err
		}
		env.sources = append(env.sources, profile.Source{Name: fmt.Sprint("node-", len(f.nodes)), Addr: n.Admin, Kinds: []string{profile.CPU}})
		f.nodes, join = append(f.nodes, n), n.Gossip
	}
	return f.GRPC(), f.Settle(ctx, nodes)
}

// referenceWithRedis is one process of Envoy's service, at its defaults, and one of Redis.
func referenceWithRedis(ctx context.Context, env *Env) ([]string, error) {
	program, err := exec.LookPath("service_cmd")
	if err != nil {
		return nil, fmt.Errorf("service_cmd %w: go install %s", errNotInstalled, referenceModule)
	}
	store := redisServer{limit: forLoad, pool: 1}
	if err := store.Start(ctx, env); err != nil {
		return nil, err
	}
	defer store.Stop()
	_, address, err := spawnService(ctx, env, "REDIS_SOCKET_TYPE=tcp", "REDIS_URL="+store.client.Options().Addr, program)
	return []string{address}, err
}

// shouldRateLimit asks a service as Envoy does, its servers in turn.
type shouldRateLimit struct {
	service rateLimitService
	doors   []grpcDoor
}

func (s *shouldRateLimit) Start(ctx context.Context, env *Env) error {
	addresses, err := s.service(ctx, env)
	if err == nil {
		s.doors, err = dialDoors(addresses)
	}
	return err
}

func (s *shouldRateLimit) Caller(next int) load.Ask {
	entry := &common.RateLimitDescriptor_Entry{Key: "user"}
	req := &rls.RateLimitRequest{Domain: "bench", Descriptors: []*common.RateLimitDescriptor{{Entries: []*common.RateLimitDescriptor_Entry{entry}}}}
	return one(func(ctx context.Context, key string) (bool, error) {
		next, entry.Value = next+1, key
		resp, err := rls.NewRateLimitServiceClient(s.doors[next%len(s.doors)]).ShouldRateLimit(ctx, req)
		if err != nil {
			return false, err
		}
		// By on_failure a node would have a third of the limit.
		if is := resp.Statuses[0]; is.LimitRemaining <= is.GetCurrentLimit().GetRequestsPerUnit()/2 {
			return false, fmt.Errorf("no counter has decided: %v", is)
		}
		return resp.OverallCode == rls.RateLimitResponse_OK, nil
	})
}

func (s *shouldRateLimit) Stop() { closeAll(s.doors) }
