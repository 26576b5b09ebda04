package main

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"strings"
)

const (
	chart       = "deploy/helm/ringlimit"
	statefulSet = "statefulset/ringlimit"
	testdata    = "deploy/kubetest/testdata/"
)

func chartStories(released string) []story {
	api := service{"ringlimit", "7700", dialHTTP}
	return []story{
		{"chart", true, api, []event{
			{"install", "`helm install`, 3 pods, after a failed attempt with a typo in the rules", install},
			{"rule-change", "`helm upgrade` with another rule file", changeRules},
			{"rule-typo", "`helm upgrade` with a typo in the rules, which must fail", upgradeWithTypo},
			{"rollout", "`kubectl rollout restart`", thenAwait(statefulSet, 3, "rollout restart "+statefulSet)},
			{"force-delete", "one pod is deleted with `--force`", thenAwait(statefulSet, 3, "delete pod ringlimit-1 --force --grace-period 0")},
			{"delete-all", "all pods are deleted at once", thenAwait(statefulSet, 3, "delete pods --selector !job-name")},
			{"scale", "3 → 6 → 2 → 0 → 3 pods", scale(6, 2, 0, 3)},
		}},
		{"chart-six", true, api, []event{
			{"install-six", "`helm install`, 6 pods", installSix},
			{"scale-through-zero", "6 → 0 pods; Helm refuses 3 and says to go through 6; 6 → 3", scaleThroughZero},
		}},
		{"chart-released", true, api, []event{
			{"install-released", "chart and image of the previous release, with traffic once it serves", installReleased(released)},
			{"upgrade", "`helm upgrade --reuse-values` from the previous release", upgrade},
		}},
	}
}

func (ns *namespace) helm(ctx context.Context, chart string, args ...string) (string, error) {
	return ns.run(ctx, "", "helm", append([]string{"upgrade", "--install", "ringlimit", chart}, args...)...)
}

// release installs or upgrades a chart, and waits until so many pods are Ready.
func (ns *namespace) release(ctx context.Context, chart string, pods int, args ...string) error {
	if _, err := ns.helm(ctx, chart, args...); err != nil {
		return err
	}
	return ns.awaitPods(ctx, statefulSet, pods)
}

// values differ from the defaults only so that all pods fit on one small node.
func values(tag, rules string, replicas int) []string {
	set := fmt.Sprintf("image.tag=%s,replicas=%d,resources.requests.cpu=100m,resources.requests.memory=64Mi", tag, replicas)
	return []string{"--set", set, "--set-file", "rules=" + testdata + rules}
}

func installSix(ctx context.Context, ns *namespace) error {
	return ns.release(ctx, chart, 6, values("test", "rules.yaml", 6)...)
}

func install(ctx context.Context, ns *namespace) error {
	if err := ns.requireRuleCheckFailure(ctx, values("test", "rules-typo.yaml", 3)...); err != nil {
		return err
	}
	if err := ns.release(ctx, chart, 3, values("test", "rules.yaml", 3)...); err != nil {
		return err
	}
	for pod := range 3 {
		logs, err := ns.output(ctx, fmt.Sprint("logs ringlimit-", pod))
		if err != nil {
			return err
		}
		// Later warnings depend on timing: for example, a pod warns if the others are slow to start.
		start, _, _ := strings.Cut(logs, `"level":"INFO"`)
		if strings.Contains(start, `"level":"WARN"`) {
			return fmt.Errorf("the default values cause warnings:\n%s", start)
		}
	}
	return ns.requireHostAsZone(ctx)
}

// requireHostAsZone checks the zones of three pods. Their host is called node, and has no zone label.
func (ns *namespace) requireHostAsZone(ctx context.Context) error {
	members, err := ns.output(ctx, "exec ringlimit-0 -- ringlimit members")
	if err != nil {
		return err
	}
	if strings.Count(members, " node\n") != 3 {
		return fmt.Errorf("the pods do not have their host's name as their zone:\n%s", members)
	}
	return nil
}

func (ns *namespace) requireRuleCheckFailure(ctx context.Context, args ...string) error {
	out, err := ns.helm(ctx, chart, args...)
	if err == nil {
		return errors.New("a rule file with a typo was released")
	}
	if !strings.Contains(out, "limt") {
		return fmt.Errorf("helm does not name the typo: %w", err)
	}
	return nil
}

func upgradeWithTypo(ctx context.Context, ns *namespace) error {
	if err := ns.requireRuleCheckFailure(ctx, "--reuse-values", "--set-file", "rules="+testdata+"rules-typo.yaml"); err != nil {
		return err
	}
	rules, err := ns.output(ctx, "get configmap ringlimit-rules --output jsonpath={.data}")
	if err == nil && strings.Contains(rules, "limt") {
		return errors.New("the typo has reached the pods' ConfigMap")
	}
	return err
}

func changeRules(ctx context.Context, ns *namespace) error {
	if _, err := ns.helm(ctx, chart, "--reuse-values", "--set-file", "rules="+testdata+"rules-changed.yaml"); err != nil {
		return err
	}
	if err := ns.refreshFiles(ctx); err != nil {
		return err
	}
	return await(ctx, func() error {
		return ns.kubectl(ctx, "exec ringlimit-0 -- ringlimit check probe --tier gold --cost 50")
	})
}

func scale(sizes ...int) func(context.Context, *namespace) error {
	return func(ctx context.Context, ns *namespace) error {
		for _, size := range sizes {
			if err := ns.release(ctx, chart, size, "--reuse-values", "--set", fmt.Sprint("replicas=", size)); err != nil {
				return err
			}
		}
		return nil
	}
}

func scaleThroughZero(ctx context.Context, ns *namespace) error {
	if err := scale(0)(ctx, ns); err != nil {
		return err
	}
	out, err := ns.helm(ctx, chart, "--reuse-values", "--set", "replicas=3")
	if err == nil || !strings.Contains(out, "--set replicas=6") {
		return fmt.Errorf("helm does not refuse to start 3 of 6 pods:\n%s", out)
	}
	return scale(6, 3)(ctx, ns)
}

// installReleased keeps traffic away until all pods serve, because that chart's pods can be Ready too early.
func installReleased(source string) func(context.Context, *namespace) error {
	return func(ctx context.Context, ns *namespace) error {
		ns.closed.Store(true)
		defer ns.closed.Store(false)
		if err := ns.release(ctx, filepath.Join(source, chart), 3, values("released", "rules.yaml", 3)...); err != nil {
			return err
		}
		return await(ctx, func() error {
			members, err := ns.output(ctx, "exec ringlimit-0 -- ringlimit members")
			if err == nil && strings.Count(members, " serving ") != 3 {
				return fmt.Errorf("not all pods serve:\n%s", members)
			}
			return err
		})
	}
}

func upgrade(ctx context.Context, ns *namespace) error {
	return ns.release(ctx, chart, 3, "--reuse-values", "--set", "image.tag=test")
}
