package main

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"

	"github.com/ringlimit/ringlimit/bench/internal/testbed"
	"github.com/ringlimit/ringlimit/internal/testkit/launch"
	"github.com/ringlimit/ringlimit/internal/testkit/promtext"
)

const nodeCount = 3

// startNodes starts a cluster of `ringlimit serve` whose only rule is the workload's token bucket.
func (s *side) startNodes(ctx context.Context, w *workload) error {
	rule := fmt.Sprintf("name: api, algorithm: token_bucket, limit: %d, window: %.0fs", w.limit, w.window.Seconds())
	if w.kind == unreplicated {
		rule += ", durability: none"
	}
	// All keys come from one address, so the per-IP backstop would deny most of a gateway's requests.
	const settings = `identity: {address_limit: "off"}`
	return s.serve(ctx, "tiers: {default: [{"+rule+"}]}\n", settings)
}

// serve starts a cluster of `ringlimit serve` with the texts of a rule file and a settings file.
func (s *side) serve(ctx context.Context, rules, settings string, flags ...string) error {
	if err := errors.Join(s.bed.WriteFile("rules.yaml", rules), s.bed.WriteFile("settings.yaml", settings)); err != nil {
		return err
	}
	flags = append(flags, "--rules", s.bed.Path("rules.yaml"), "--config", s.bed.Path("settings.yaml"))
	return s.startCluster(ctx, launch.Serve(s.version.binary, flags...))
}

// startRateLimitService starts a cluster of `ringlimit ratelimit` with the workload's limit per minute.
func (s *side) startRateLimitService(ctx context.Context, w *workload) error {
	const text = "{domain: edge, descriptors: [{key: user, rate_limit: {unit: minute, requests_per_unit: %d}}]}\n"
	if err := s.bed.WriteFile("limits/config/domain.yaml", fmt.Sprintf(text, w.limit)); err != nil {
		return err
	}
	return s.startCluster(ctx, launch.RateLimit(s.version.binary, s.bed.Dir).With("RUNTIME_SUBDIRECTORY=limits"))
}

// startCluster returns when every node has its partitions, and every partition has a replica.
func (s *side) startCluster(ctx context.Context, command launch.Command) error {
	if s.tls {
		if err := s.bed.WriteFile("secret", rand.Text()); err != nil {
			return err
		}
		command = command.With("RINGLIMIT_SECRET_FILE=" + s.bed.Path("secret"))
	}
	cluster := testbed.Cluster{Group: &s.bed.Group, Command: command}
	for i := range nodeCount {
		own, err := s.nodeVariables(i)
		if err != nil {
			return err
		}
		if err := cluster.Add(ctx, slices.Concat(own, s.version.env)...); err != nil {
			return err
		}
		s.servers = append(s.servers, cluster.Nodes[i].PID())
	}
	s.nodes = cluster.Nodes
	return cluster.Settle(ctx)
}

// nodeVariables returns the environment variables in which a node differs from the others.
func (s *side) nodeVariables(node int) ([]string, error) {
	var env []string
	if s.dataDirs {
		env = append(env, "RINGLIMIT_DATA_DIR="+s.bed.Path(fmt.Sprint("data-", node)))
	}
	if s.roundTrip == 0 {
		return env, nil
	}

	// The other nodes reach the peer port through a delay, and the gossip port directly.
	peer, err := launch.FreeAddresses(1)
	if err != nil {
		return nil, err
	}
	env = append(env, "RINGLIMIT_PEER="+peer[0], "RINGLIMIT_GOSSIP="+farHost+":0", "RINGLIMIT_ADVERTISE="+farHost)
	return env, s.delayConnections(peer[0])
}

// checkCounts has, for each rule, how many checks an owner allowed.
type checkCounts map[string]int64

// add adds the checks that nodes have received.
func (c checkCounts) add(metrics promtext.Metrics) {
	for rule, allowed := range metrics.Named("ringlimit_checks_total").With("verdict", "allowed").By("rule") {
		for source, series := range allowed.By("source") {
			switch source {
			case "": // no limit applied
			case "fallback":
				c[rule] += 0 // a rule that has only fallen back still needs its entry
			default:
				c[rule] += series.Sum()
			}
		}
	}
}

// since returns how many requests the owners have allowed since an earlier count. Every rule applies to every
// request, so that is the number for the rule with the fewest.
func (c checkCounts) since(before checkCounts) int64 {
	var added []int64
	for rule, count := range c {
		added = append(added, count-before[rule])
	}
	if len(added) == 0 {
		return 0
	}
	return slices.Min(added)
}
