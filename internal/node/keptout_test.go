package node

import (
	"context"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/node/joining"
	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
	"github.com/ringlimit/ringlimit/internal/testkit/longtest"
	"github.com/ringlimit/ringlimit/limit"
)

// newPod is the configuration of a node that may begin alone, like a replica in Envoy mode. It joins nodes 0 to 2.
func newPod(t *testing.T, m *memory, i int) Config {
	t.Helper()
	cfg := m.config(t, i, parseRules(t, handoverRules))
	cfg.Expect, cfg.JoinTimeout = 1, time.Second
	cfg.Join = []string{host(0) + ":7703", host(1) + ":7703", host(2) + ":7703"}
	return cfg
}

// spend returns how much of one limit a node still allows.
func spend(t *testing.T, n *Node) int {
	t.Helper()
	return shareOf(t, n, limit.Request{Key: "ann", Tier: "bucket"})
}

// Two new nodes find each other, but not the cluster. They are not ready until the cluster is gone.
func TestKeptOutUntilTheClusterIsGone(t *testing.T) {
	longtest.Skip(t)
	t.Parallel()
	for why, change := range map[string]func(*Config){
		"has a different secret":   func(c *Config) { c.Secrets = [][]byte{[]byte("the secret of another cluster")} },
		"has another cluster name": func(c *Config) { c.Cluster = "other" },
	} {
		bubble.Test(t, func(t *testing.T) {
			m := newMemory()
			old := start(t, m.config(t, 0, nil))
			configs := []Config{newPod(t, m, 1), newPod(t, m, 2)}
			change(&configs[0])
			change(&configs[1])
			pods := startAll(t, configs...)
			time.Sleep(20 * time.Second)
			for _, n := range pods {
				saysWhy(t, n, false, "10.0.0.1:7703 "+why)
			}
			leaveAll(t, old)
			for _, n := range pods {
				awaitServing(t, n, 20*time.Second)
			}
			stop(t, pods...)
		})
	}
}

// This needs real sockets: a node answers before it has read the whole message, which a pipe does not allow.
func TestKeptOutWhenOneSideHasNoSecret(t *testing.T) {
	secret := [][]byte{[]byte("a secret of the cluster")}
	for why, secrets := range map[string][2][][]byte{
		"has a secret, and this node has none": {secret, nil},
		"does not use this node's secret":      {nil, secret},
	} {
		old := onLoopback(t, Config{Name: "old", Secrets: secrets[0]})
		pod := onLoopback(t, Config{Name: "new", Secrets: secrets[1], Expect: 1, JoinTimeout: pollEvery}, old)
		for pod.joiner.Progress().State == joining.Looking || pod.joiner.Progress().State == joining.Gathering {
			<-time.After(pollEvery)
		}
		saysWhy(t, pod, false, why)
		leaveAll(t, old, pod)
	}
}

func TestKeptOutUntilTheClusterHasTheNewKey(t *testing.T) {
	longtest.Skip(t)
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		m := newMemory()
		olds := cluster(t, m, 2, parseRules(t, handoverRules))
		spend(t, olds[0])
		cfg := newPod(t, m, 2)
		before, renewed := cfg.Secrets[0], []byte("the renewed key of the cluster")
		cfg.Secrets = [][]byte{renewed}
		pod := start(t, cfg)
		for _, old := range olds { // they get the file at different times
			time.Sleep(15 * time.Second)
			saysWhy(t, pod, false, "")
			if err := old.UseSecrets(renewed, before); err != nil {
				t.Fatal(err)
			}
		}
		awaitServing(t, pod, 20*time.Second)
		settle(t, append(olds, pod)...)
		stop(t, olds...)
		if extra := spend(t, pod); extra != 0 {
			t.Errorf("%d more are allowed after the rollout", extra)
		}
		stop(t, pod)
	})
}

func TestKeptOutByClosedPorts(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		m := newMemory()
		old := start(t, m.config(t, 0, parseRules(t, handoverRules)))
		spend(t, old)
		m.isolate(0)
		cfg := newPod(t, m, 1)
		cfg.Probe = func(_ context.Context, at string) (bool, error) { return at == host(0), nil }
		log := new(logged)
		cfg.Logger = log.logger()
		pod := start(t, cfg)
		time.Sleep(time.Minute + 5*time.Second)
		saysWhy(t, pod, false, "a cluster is serving, but this node cannot join it: 10.0.0.1:7703: no answer")
		m.shutPort(0)
		m.heal(0)
		time.Sleep(20 * time.Second)
		saysWhy(t, pod, false, "node-0 is serving, but does not answer at 10.0.0.1:7702")
		m.openPort(0)
		awaitServing(t, pod, 20*time.Second)
		if extra := spend(t, pod); extra != 0 {
			t.Errorf("%d more are allowed after joining", extra)
		}
		if log.count("state=sharing") > 0 {
			t.Error("it was ready for a moment before it served")
		}
		stop(t, old, pod)
	})
}

// The pods of a Deployment have one volume, and each has a new name and address.
func TestPodsOnOneVolume(t *testing.T) {
	longtest.Skip(t)
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		m, volume := newMemory(), t.TempDir()
		var pod *Node
		for i, step := range []string{"first", "recreate", "roll", "recreate", "roll", "rename", "recreate"} {
			cfg := m.config(t, i, parseRules(t, handoverRules))
			cfg.Expect, cfg.DataDir, cfg.Join = 1, volume, nil
			if i >= 5 {
				cfg.Cluster = "renamed"
			}
			old := pod
			if step == "recreate" {
				stop(t, old)
			}
			pod = start(t, cfg)
			if step == "roll" || step == "rename" {
				awaitServing(t, pod, 10*time.Second)
				if allowed := spend(t, pod); allowed > 0 {
					t.Errorf("pod %d (%s) allows %d beside the old pod", i, step, allowed)
				}
				stop(t, old)
			}
			awaitServing(t, pod, 10*time.Second)
			if allowed := spend(t, pod); (allowed > 0) != (step == "first") {
				t.Errorf("pod %d (%s) allows %d", i, step, allowed)
			}
			time.Sleep(2 * listPause)
		}
		stop(t, pod)
	})
}
