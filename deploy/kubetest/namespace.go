package main

import (
	"context"
	"errors"
	"fmt"
	"log"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync/atomic"
	"time"
)

// A namespace runs kubectl and helm for one story.
type namespace struct {
	name   string
	closed atomic.Bool // traffic must not start yet
}

// run returns the command's output. An error includes that output.
func (ns *namespace) run(ctx context.Context, input, program string, args ...string) (string, error) {
	// nice keeps the program from taking CPU time from the pods and the traffic.
	cmd := exec.CommandContext(ctx, "nice", append([]string{program, "--namespace", ns.name}, args...)...)
	cmd.Stdin = strings.NewReader(input)
	out, err := cmd.CombinedOutput()
	if err != nil {
		return string(out), fmt.Errorf("%s %s: %w\n%s", program, strings.Join(args, " "), err, out)
	}
	return string(out), nil
}

// kubectl runs the commands in order. Their arguments are separated by spaces.
func (ns *namespace) kubectl(ctx context.Context, commands ...string) error {
	for _, command := range commands {
		if _, err := ns.output(ctx, command); err != nil {
			return err
		}
	}
	return nil
}

func (ns *namespace) output(ctx context.Context, command string) (string, error) {
	return ns.run(ctx, "", "kubectl", strings.Fields(command)...)
}

func (ns *namespace) apply(ctx context.Context, manifest string) error {
	_, err := ns.run(ctx, manifest, "kubectl", "apply", "--filename", "-")
	return err
}

func (ns *namespace) create(ctx context.Context, logs string) error {
	if err := os.MkdirAll(logs, 0o755); err != nil {
		return err
	}
	go ns.keepLogs(ctx, logs)
	return ns.kubectl(ctx, "create namespace "+ns.name, "wait --for create serviceaccount/default --timeout 2m")
}

func (ns *namespace) remove() {
	if err := ns.kubectl(context.Background(), "delete namespace --wait=false "+ns.name); err != nil {
		log.Print(err)
	}
}

// keepLogs links the log file of each container into dir, because the kubelet deletes the file with its pod.
func (ns *namespace) keepLogs(ctx context.Context, dir string) {
	const podLogs = "/var/log/pods/"
	for ctx.Err() == nil {
		files, _ := filepath.Glob(podLogs + ns.name + "_*/*/*.log") // the pattern is valid
		for _, file := range files {
			name := strings.ReplaceAll(strings.TrimPrefix(file, podLogs), "/", "_")
			_ = os.Link(file, filepath.Join(dir, name)) // it may be linked already, or gone
		}
		<-time.After(time.Second)
	}
}

// describe returns the pods and the ends of their logs, for the report of a failure.
func (ns *namespace) describe(ctx context.Context) string {
	pods, _ := ns.output(ctx, "get pods --output wide")
	logs, _ := ns.output(ctx, "logs --selector !none --prefix --tail 15 --ignore-errors")
	return pods + logs
}

func (ns *namespace) addressOf(ctx context.Context, s service) (string, error) {
	ip, err := ns.output(ctx, "get service "+s.name+" --output jsonpath={.spec.clusterIP}")
	if ns.closed.Load() {
		return "", errors.New("the namespace takes no traffic yet")
	}
	return net.JoinHostPort(ip, s.port), err
}

// awaitPods waits until the workload is rolled out and has exactly n pods, all of them Ready and none terminating.
func (ns *namespace) awaitPods(ctx context.Context, workload string, n int) error {
	if err := ns.kubectl(ctx, "rollout status "+workload); err != nil {
		return err
	}
	const states = `jsonpath={range .items[*]}{.status.containerStatuses[0].ready}{.metadata.deletionTimestamp},{end}`
	return await(ctx, func() error {
		got, err := ns.run(ctx, "", "kubectl", "get", "pods", "--selector", "!job-name", "--output", states)
		if err == nil && got != strings.Repeat("true,", n) {
			return fmt.Errorf("want %d Ready pods, have %q", n, got)
		}
		return err
	})
}

// refreshFiles makes the kubelet update the pods' ConfigMaps and Secrets now, instead of within a minute or two.
func (ns *namespace) refreshFiles(ctx context.Context) error {
	return ns.kubectl(ctx, fmt.Sprint("annotate pods --all --overwrite refreshed=", time.Now().UnixNano()))
}

// thenAwait returns an event that runs kubectl commands, and waits until the workload has n pods again.
func thenAwait(workload string, n int, commands ...string) func(context.Context, *namespace) error {
	return func(ctx context.Context, ns *namespace) error {
		if err := ns.kubectl(ctx, commands...); err != nil {
			return err
		}
		return ns.awaitPods(ctx, workload, n)
	}
}
