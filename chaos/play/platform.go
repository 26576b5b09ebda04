package play

import (
	"context"
	"fmt"
	"net/netip"
	"time"

	"github.com/ringlimit/ringlimit/chaos/cluster"
	"github.com/ringlimit/ringlimit/chaos/history"
	"github.com/ringlimit/ringlimit/chaos/judge"
	"github.com/ringlimit/ringlimit/chaos/keyspace"
	"github.com/ringlimit/ringlimit/chaos/names"
	"github.com/ringlimit/ringlimit/chaos/netns"
	"github.com/ringlimit/ringlimit/chaos/platform"
	"github.com/ringlimit/ringlimit/chaos/scenario"
)

// service returns the program that the pods run, or nil if the scenario has no platform.
func (st *stage) service() *cluster.Service {
	if st.Platform == nil {
		return nil
	}
	return st.serviceProgram()
}

// serviceProgram returns chaos/service with the scenario's limits.
func (st *stage) serviceProgram() *cluster.Service {
	service := &cluster.Service{Binary: st.Builds[scenario.ServiceBuild]}
	for _, class := range st.Counts {
		service.Args = append(service.Args, string(keyspace.Rule(&class, class.Limit)))
	}
	return service
}

// newPlatform makes the platform and its name server, whose IP address it returns.
func (st *stage) newPlatform(net *netns.Net) (resolver string, err error) {
	conn, resolver, err := net.ListenDNS()
	if err != nil {
		return "", err
	}
	st.platform = &platform.Platform{Platform: *st.Platform, Net: net, Rand: st.rand}
	cache := &names.Cache{TTL: st.Platform.TTL, Source: st.platform.Addresses}
	st.names = names.Serve(conn, names.Answer{Hosts: func() []netip.Addr { return cache.Hosts(time.Now()) }})
	return resolver, nil
}

// bootPlatform starts the first pods.
func (st *stage) bootPlatform(ctx context.Context) error {
	st.platform.Cluster = st.cluster
	if err := st.deploy(ctx, &scenario.Deploy{Replicas: st.Options.Nodes}); err != nil {
		return err
	}
	return st.settle(ctx, bootTime)
}

// deployTime is how long one step of the platform may take.
const deployTime = 2 * time.Minute

func (st *stage) deploy(ctx context.Context, d *scenario.Deploy) error {
	st.history.Mark(history.Event{Kind: history.Note, Node: history.NoNode, Text: describeDeploy(d)})
	if d.Vanish > 0 {
		return st.platform.Vanish(d.Vanish)
	}
	return within(ctx, deployTime, func(ctx context.Context) error {
		switch {
		case d.Surge > 0:
			return st.rollout(ctx, d.Surge)
		case d.Crashing != nil:
			return st.platform.CrashingRelease(ctx, d.Crashing.Pods, d.Crashing.Crashes)
		}
		return st.platform.Scale(ctx, d.Replicas)
	})
}

// rollout replaces all pods, and notes the period for the judge, even if the rollout does not finish.
func (st *stage) rollout(ctx context.Context, surge int) error {
	from := st.history.Now()
	err := st.platform.Rollout(ctx, surge)
	st.evidence.Rollouts = append(st.evidence.Rollouts, judge.Rollout{From: from, To: st.history.Now()})
	return err
}

func describeDeploy(d *scenario.Deploy) string {
	switch {
	case d.Vanish > 0:
		return fmt.Sprint("pods that vanish: ", d.Vanish)
	case d.Surge > 0:
		return fmt.Sprintf("rollout with %d%% surge", d.Surge)
	case d.Crashing != nil:
		return "crashing release"
	}
	return fmt.Sprint("scale to ", d.Replicas)
}
