package rival

import (
	"context"
	"errors"
	"fmt"
	"io"

	gubernator "github.com/gubernator-io/gubernator/v2"
	"github.com/sirupsen/logrus"

	"github.com/ringlimit/ringlimit/internal/testkit/launch"
)

// serveGubernator runs daemons at the addresses, each of which knows all.
func serveGubernator(ctx context.Context, out io.Writer, addresses []string) error {
	if len(addresses) == 0 {
		return errors.New("gubernator needs addresses")
	}
	for _, address := range addresses {
		d, err := spawnDaemon(ctx, address)
		if err != nil {
			return err
		}
		defer d.Close()
		d.SetPeers(peers(addresses))
	}
	fmt.Fprintln(out, serving+addresses[0])
	<-ctx.Done()
	return nil
}

// spawnDaemon starts a daemon at gubernator's defaults, but for room for all keys,
// where the default would forget all but 50,000, and a patience like ours.
func spawnDaemon(ctx context.Context, address string) (*gubernator.Daemon, error) {
	log := logrus.New()
	log.SetLevel(logrus.ErrorLevel)
	log.SetOutput(io.Discard)
	return gubernator.SpawnDaemon(ctx, gubernator.DaemonConfig{
		InstanceID:        address,
		Logger:            log,
		GRPCListenAddress: address,
		AdvertiseAddress:  address,
		HTTPListenAddress: "127.0.0.1:0",
		CacheSize:         4_000_000,
		PeerDiscoveryType: "none",
		Behaviors:         gubernator.BehaviorConfig{BatchTimeout: timeout},
	})
}

func peers(addresses []string) []gubernator.PeerInfo {
	all := make([]gubernator.PeerInfo, len(addresses))
	for i, a := range addresses {
		all[i] = gubernator.PeerInfo{GRPCAddress: a}
	}
	return all
}

func (l Limit) gubernator(key string) *gubernator.RateLimitReq {
	return &gubernator.RateLimitReq{
		Name: "bench", UniqueKey: key, Hits: 1, Limit: l.Count, Duration: l.Window.Milliseconds(),
		Algorithm: gubernator.Algorithm_TOKEN_BUCKET, Behavior: gubernator.Behavior_BATCHING,
	}
}

// gubernatorClient asks its three nodes over gRPC, as its users do, in turn.
type gubernatorClient struct {
	limit   Limit
	clients []gubernator.V1Client
}

func (g *gubernatorClient) Start(ctx context.Context, env *Env) error {
	addresses, err := launch.FreeAddresses(nodes)
	if err != nil {
		return err
	}
	if _, err := env.serve(ctx, "gubernator", addresses...); err != nil {
		return err
	}
	for _, a := range addresses {
		c, err := gubernator.DialV1Server(a, nil)
		if err != nil {
			return err
		}
		g.clients = append(g.clients, c)
	}
	return nil
}

func (g *gubernatorClient) Caller(next int) Ask {
	return func(ctx context.Context, key string) (bool, error) {
		next++
		req := &gubernator.GetRateLimitsReq{Requests: []*gubernator.RateLimitReq{g.limit.gubernator(key)}}
		resp, err := g.clients[next%len(g.clients)].GetRateLimits(ctx, req)
		if err != nil {
			return false, err
		}
		verdict := resp.Responses[0]
		if verdict.Error != "" {
			return false, errors.New(verdict.Error)
		}
		return verdict.Status == gubernator.Status_UNDER_LIMIT, nil
	}
}

func (g *gubernatorClient) Stop() {}
