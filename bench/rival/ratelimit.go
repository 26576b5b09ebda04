package rival

import (
	"context"
	"fmt"
	"net/http"

	common "github.com/envoyproxy/go-control-plane/envoy/extensions/common/ratelimit/v3"
	rls "github.com/envoyproxy/go-control-plane/envoy/service/ratelimit/v3"

	"github.com/ringlimit/ringlimit/bench/internal/testbed"
	"github.com/ringlimit/ringlimit/internal/testkit/launch"
)

// reference is Envoy's own rate limit service.
var reference = testbed.Program{
	Name:    "service_cmd",
	Install: "go install github.com/envoyproxy/ratelimit/src/service_cmd@v1.4.1-0.20260122083618-3fb702589d36",
}

// rateLimitService starts servers of Envoy's rate limit protocol, and returns their addresses.
type rateLimitService func(ctx context.Context, env *Env) ([]string, error)

// domainText is a limit that is never reached. With it ringlimit makes copies, as it does by default.
const domainText = "{domain: bench, descriptors: [{key: user, rate_limit: {unit: hour, requests_per_unit: 1000000000}}]}"

// threeReplicas are processes of `ringlimit ratelimit`.
func threeReplicas(ctx context.Context, env *Env) ([]string, error) {
	domain, err := env.bed().WriteDomain(domainText)
	if err != nil {
		return nil, err
	}
	command := launch.RateLimit(env.Ringlimit, env.Dir).
		With(domain, "RINGLIMIT_DEADLINE="+deadline.String(), "RINGLIMIT_ENVOY_DEADLINE="+deadline.String())
	var f Fleet
	for range nodes {
		if err := f.add(ctx, env, command); err != nil {
			return nil, err
		}
	}
	return f.GRPC(), f.Settle(ctx, nodes)
}

// referenceWithRedis is one process of Envoy's service, at its defaults, and one of Redis.
func referenceWithRedis(ctx context.Context, env *Env) ([]string, error) {
	program, err := reference.Find()
	if err != nil {
		return nil, err
	}
	redis, err := env.startRedis(ctx)
	if err != nil {
		return nil, err
	}
	domain, err := env.bed().WriteDomain(domainText)
	if err != nil {
		return nil, err
	}
	at, err := launch.FreeAddresses(3)
	if err != nil {
		return nil, err
	}
	command := launch.Command{Args: []string{program}, Env: launch.ServiceEnv(env.Dir, "127.0.0.1")}.
		With("PORT="+launch.Port(at[0]), "GRPC_PORT="+launch.Port(at[1]), "DEBUG_PORT="+launch.Port(at[2])).
		With(domain, "REDIS_SOCKET_TYPE=tcp", "REDIS_URL="+redis)
	service, err := env.group.Launch(command.With(env.Variables...))
	if err != nil {
		return nil, err
	}
	return []string{at[1]}, service.AwaitStatus(ctx, "http://"+at[0]+"/healthcheck", http.StatusOK)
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

func (s *shouldRateLimit) Caller(next int) Ask {
	entry := &common.RateLimitDescriptor_Entry{Key: "user"}
	req := &rls.RateLimitRequest{Domain: "bench", Descriptors: []*common.RateLimitDescriptor{{Entries: []*common.RateLimitDescriptor_Entry{entry}}}}
	return func(ctx context.Context, key string) (bool, error) {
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
	}
}

func (s *shouldRateLimit) Stop() { closeAll(s.doors) }
