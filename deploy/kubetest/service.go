package main

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"hash/crc32"
	"net/http"
	"os"
	"os/exec"
	"strings"
	"time"

	"github.com/ringlimit/ringlimit/internal/timing"
)

const (
	deployment = "deployment/app"
	instances  = 2
	// reportTime is how long a pod that counts alone may take to say so: a minute, and some time to start.
	reportTime = 75 * time.Second
	// dnsCacheTime is how long the cluster's name server keeps an answer.
	dnsCacheTime = 30 * time.Second
	// blockedPorts are the ports of the pods that cannot reach each other. No other pods use them.
	blockedPorts = "7802:7803"
)

func serviceStories() []story {
	first, second := rand.Text(), rand.Text()
	rollBackAtOnce := thenAwait(deployment, instances, "rollout restart "+deployment, "rollout status "+deployment, "rollout undo "+deployment)
	return []story{{"service", false, service{"app", "8080", dialApp}, []event{
		{"service-install", "the Go guide's program, 2 pods", installService(first)},
		{"service-rollback", "a rollout and an immediate rollback", rollBackAtOnce},
		{"service-new-secret", "a rollout with another secret, which must stop", changeSecret(first)},
		{"service-rotation", "the secret is rotated in two rollouts", rotateSecret(first, second)},
		{"service-apart", "pods with blocked ports, a wrong name, or a Service that is not headless must say so", startApart},
	}}}
}

// dialApp sends the text messages of the Go guide's program. Each user has an address of its own.
func dialApp(_ context.Context, address string) (checker, error) {
	return func(ctx context.Context, key string) (answer, error) {
		request, err := http.NewRequestWithContext(ctx, http.MethodPost, "http://"+address+"/sms", http.NoBody)
		if err != nil {
			return answer{}, err
		}
		request.Header.Set("X-User", key)
		request.Header.Set("X-Forwarded-For", fmt.Sprintf("2001:db8:%x::1", uint16(crc32.ChecksumIEEE([]byte(key))))) //nolint:gosec // any 16 bits will do
		response, err := httpClient.Do(request)
		if err != nil {
			return answer{}, err
		}
		defer response.Body.Close()
		if response.StatusCode != http.StatusOK && response.StatusCode != http.StatusTooManyRequests {
			return answer{}, fmt.Errorf("status %s", response.Status)
		}
		return answer{allowed: response.StatusCode == http.StatusOK}, nil
	}, nil
}

// deployService applies the manifest under a name, after replacing pairs of old and new text.
func (ns *namespace) deployService(ctx context.Context, name string, changes ...string) error {
	manifest, err := os.ReadFile(testdata + "service.yaml")
	if err != nil {
		return err
	}
	changed := strings.NewReplacer(changes...).Replace(string(manifest))
	return ns.apply(ctx, strings.ReplaceAll(changed, "NAME", name))
}

// setSecrets replaces the Secret. old may be empty.
func (ns *namespace) setSecrets(ctx context.Context, secret, old string) error {
	const format = `{"apiVersion": "v1", "kind": "Secret", "metadata": {"name": "app"}, "stringData": {"ringlimit": %q, "ringlimit-old": %q}}`
	return ns.apply(ctx, fmt.Sprintf(format, secret, old))
}

// awaitLog waits until so many pods of a Deployment have logged a text.
func (ns *namespace) awaitLog(ctx context.Context, name, text string, pods int) error {
	return await(ctx, func() error {
		logs, _ := ns.output(ctx, "logs --prefix --tail -1 --ignore-errors --selector app="+name) // a pod may be starting
		found := map[string]bool{}
		for line := range strings.Lines(logs) {
			if strings.Contains(line, text) {
				found[strings.Fields(line)[0]] = true
			}
		}
		if len(found) < pods {
			return fmt.Errorf("%d pods of %s have logged %q, want %d", len(found), name, text, pods)
		}
		return nil
	})
}

// installService lets the traffic begin once the pods have met, because each allows the whole limit until then.
func installService(secret string) func(context.Context, *namespace) error {
	return func(ctx context.Context, ns *namespace) error {
		ns.closed.Store(true)
		defer ns.closed.Store(false)
		if err := errors.Join(ns.setSecrets(ctx, secret, ""), ns.deployService(ctx, "app")); err != nil {
			return err
		}
		if err := errors.Join(ns.awaitPods(ctx, deployment, instances), ns.awaitLog(ctx, "app", "a member joined", instances)); err != nil {
			return err
		}
		logs, err := ns.output(ctx, "logs --tail -1 --selector app=app")
		if strings.Contains(logs, "does not share its limits") {
			return errors.New("a correct first deploy has caused a warning")
		}
		return err
	}
}

// changeSecret rolls out another secret. When the rollout has stopped, it returns to the right secret.
//
// It first lets the answers from before the rollback expire. A new pod cannot be refused by pods that DNS does not list.
func changeSecret(secret string) func(context.Context, *namespace) error {
	return func(ctx context.Context, ns *namespace) error {
		if err := timing.Sleep(ctx, dnsCacheTime); err != nil {
			return err
		}
		if err := errors.Join(ns.setSecrets(ctx, rand.Text(), ""), ns.kubectl(ctx, "rollout restart "+deployment)); err != nil {
			return err
		}
		if err := ns.awaitLog(ctx, "app", "RINGLIMIT_OLD_SECRET", 1); err != nil {
			return err
		}
		if ns.kubectl(ctx, "rollout status --timeout 10s "+deployment) == nil {
			return errors.New("the rollout has finished")
		}
		return ns.rollOutSecrets(ctx, secret, "")
	}
}

func rotateSecret(old, secret string) func(context.Context, *namespace) error {
	return func(ctx context.Context, ns *namespace) error {
		if err := ns.rollOutSecrets(ctx, secret, old); err != nil {
			return err
		}
		return ns.rollOutSecrets(ctx, secret, "")
	}
}

func (ns *namespace) rollOutSecrets(ctx context.Context, secret, old string) error {
	if err := errors.Join(ns.setSecrets(ctx, secret, old), ns.kubectl(ctx, "rollout restart "+deployment)); err != nil {
		return err
	}
	return ns.awaitPods(ctx, deployment, instances)
}

// startApart starts three more services, whose pods cannot find each other. This cluster enforces no NetworkPolicies, so a
// firewall rule drops the packets as a policy would.
func startApart(ctx context.Context, ns *namespace) error {
	for _, protocol := range []string{"tcp", "udp"} {
		drop := exec.CommandContext(ctx, "iptables", "--insert", "FORWARD", "--protocol", protocol, "--dport", blockedPorts, "--jump", "DROP")
		if out, err := drop.CombinedOutput(); err != nil {
			return fmt.Errorf("iptables: %w: %s", err, out)
		}
	}
	const ownPorts = "env:\n            - {name: RINGLIMIT_PEER, value: ':7802'}\n            - {name: RINGLIMIT_GOSSIP, value: ':7803'}"
	ctx, cancel := context.WithTimeout(ctx, reportTime)
	defer cancel()
	return errors.Join(
		ns.deployService(ctx, "blocked", "env:", ownPorts),
		ns.deployService(ctx, "typo", "value: NAME-peers", "value: NAME-peer"),
		ns.deployService(ctx, "not-headless", "value: NAME-peers", "value: NAME"),
		ns.awaitLog(ctx, "blocked", "a NetworkPolicy, a security group or a firewall", instances),
		ns.awaitLog(ctx, "typo", "the join name is probably wrong", instances),
		ns.awaitLog(ctx, "not-headless", "the Service is probably not headless", instances),
	)
}
