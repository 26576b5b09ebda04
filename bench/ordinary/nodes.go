package main

import (
	"bytes"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
)

const nodeCount = 3

// A node is a ringlimit process, and the addresses that it prints when it starts.
type node struct {
	*child
	HTTP, GRPC, Gossip, Admin string
}

// startNodes starts a cluster of `ringlimit serve` whose only rule is the workload's token bucket.
func (s *side) startNodes(ctx context.Context, w *workload) error {
	const text = "tiers:\n  default:\n    - {name: api, algorithm: token_bucket, limit: %d, window: %.0fs}\n"
	rules, err := s.writeFile("rules.yaml", fmt.Sprintf(text, w.limit, w.window.Seconds()))
	if err != nil {
		return err
	}
	return s.startCluster(ctx, nil, "serve", "--rules", rules, "--http", anyPort, "--grpc", anyPort)
}

// startRateLimitService starts a cluster of `ringlimit ratelimit` with the workload's limit per minute.
func (s *side) startRateLimitService(ctx context.Context, w *workload) error {
	const text = "{domain: edge, descriptors: [{key: user, rate_limit: {unit: minute, requests_per_unit: %d}}]}\n"
	if _, err := s.writeFile("limits/config/edge.yaml", fmt.Sprintf(text, w.limit)); err != nil {
		return err
	}
	env := []string{"RUNTIME_ROOT=" + s.dir, "RUNTIME_SUBDIRECTORY=limits", "USE_STATSD=false"}
	for _, prefix := range []string{"", "GRPC_", "DEBUG_"} {
		env = append(env, prefix+"HOST=127.0.0.1", prefix+"PORT=0")
	}
	return s.startCluster(ctx, env, "ratelimit")
}

// startCluster returns when every node has its partitions, and every partition has a replica.
func (s *side) startCluster(ctx context.Context, env []string, args ...string) error {
	env = append(env, "RINGLIMIT_PEER="+anyPort, "RINGLIMIT_GOSSIP="+anyPort, "RINGLIMIT_ADMIN="+anyPort)
	if s.tls {
		secret, err := s.writeFile("secret", rand.Text())
		if err != nil {
			return err
		}
		env = append(env, "RINGLIMIT_SECRET_FILE="+secret)
	}
	command := slices.Concat([]string{s.version.binary}, args, []string{"--output", "json"}, s.version.flags)
	for i := range nodeCount {
		name := fmt.Sprint("node-", i+1)
		own, err := s.nodeVariables(name)
		if err != nil {
			return err
		}
		c, err := s.spawn(name, slices.Concat(env, own, s.version.env), command...)
		if err != nil {
			return err
		}
		n := node{child: c}
		if err := c.await(ctx, n.readAddresses); err != nil {
			return err
		}
		s.nodes = append(s.nodes, n)
		s.servers = append(s.servers, c.PID())
	}
	for _, n := range s.nodes {
		if err := n.await(ctx, func() error { return n.settled(ctx) }); err != nil {
			return err
		}
	}
	return nil
}

// nodeVariables returns the environment variables in which the next node differs from the others.
func (s *side) nodeVariables(name string) ([]string, error) {
	env := []string{"RINGLIMIT_NAME=" + name}
	if len(s.nodes) > 0 {
		env = append(env, "RINGLIMIT_JOIN="+s.nodes[0].Gossip)
	}
	if s.dataDirs {
		env = append(env, "RINGLIMIT_DATA_DIR="+filepath.Join(s.dir, name))
	}
	if s.roundTrip == 0 {
		return env, nil
	}

	// The other nodes reach the peer port through a delay, and the gossip port directly.
	peer, err := freeAddresses(1)
	if err != nil {
		return nil, err
	}
	env = append(env, "RINGLIMIT_PEER="+peer[0], "RINGLIMIT_GOSSIP="+farHost+":0", "RINGLIMIT_ADVERTISE="+farHost)
	return env, s.delayConnections(peer[0])
}

func (n *node) readAddresses() error {
	output, err := os.ReadFile(n.log)
	if err != nil {
		return err
	}
	for line := range bytes.Lines(output) {
		if json.Unmarshal(line, n) == nil && n.Gossip != "" {
			return nil
		}
	}
	return errors.New("it has not printed its addresses")
}

func (n *node) settled(ctx context.Context) error {
	metrics, err := n.metrics(ctx)
	if err != nil {
		return err
	}
	for _, want := range []string{fmt.Sprint("members ", nodeCount), "partitions_acquiring 0", "partitions_unguarded 0"} {
		if !strings.Contains(metrics, "\nringlimit_"+want+"\n") {
			return fmt.Errorf("its metrics lack ringlimit_%s", want)
		}
	}
	return nil
}

func (n *node) metrics(ctx context.Context) (string, error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+n.Admin+"/metrics", nil)
	if err != nil {
		return "", err
	}
	req.Close = true
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return "", err
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	return string(text), err
}

// checkCounts has, for each rule, how many checks an owner allowed.
type checkCounts map[string]int64

// add adds the checks that a node received.
func (c checkCounts) add(metrics string) {
	for line := range strings.Lines(metrics) {
		labels, value, _ := strings.Cut(strings.TrimSpace(line), "} ")
		labels, isCheck := strings.CutPrefix(labels, `ringlimit_checks_total{rule="`)
		if !isCheck || !strings.Contains(labels, `verdict="allowed"`) {
			continue
		}
		count, err := strconv.ParseFloat(value, 64)
		if err != nil || strings.Contains(labels, `source=""`) {
			continue
		}
		if strings.Contains(labels, `source="fallback"`) {
			count = 0 // a rule that has only fallen back still needs its entry
		}
		rule, _, _ := strings.Cut(labels, `"`)
		c[rule] += int64(count)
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
