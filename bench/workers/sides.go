package main

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	"github.com/ringlimit/ringlimit/bench/internal/testbed"
	"github.com/ringlimit/ringlimit/internal/testkit/launch"
)

// A side is a kind of worker.
type side struct {
	name, title string
	protocol    protocol
	worker      workerBuilder
}

// A workerBuilder returns a worker's command. It may build the program in dir.
type workerBuilder func(ctx context.Context, checkout, dir string) (launch.Command, error)

// A protocol is how a worker reaches its limits.
type protocol int

const (
	grpcProtocol protocol = iota
	httpProtocol
	redisProtocol
)

func (p protocol) addressOf(n launch.Node) string {
	if p == grpcProtocol {
		return n.GRPC
	}
	return n.HTTP
}

func sides() []side {
	return []side{
		{"go", "Go", grpcProtocol, goWorker},
		{"node", "Node.js", httpProtocol, nodeJSWorker("ringlimit")},
		{"asyncio", "Python, asyncio", httpProtocol, pythonWorker("asyncio")},
		{"threads", "Python, threads", httpProtocol, pythonWorker("threads")},
		{"bottleneck", "Bottleneck with Redis", redisProtocol, nodeJSWorker("bottleneck")},
	}
}

func goWorker(context.Context, string, string) (launch.Command, error) {
	self, err := os.Executable()
	return launch.Command{Args: []string{self, "--worker"}}, err
}

func nodeJSWorker(library string) workerBuilder {
	return func(ctx context.Context, checkout, dir string) (launch.Command, error) {
		built := filepath.Join(dir, "node")
		command := launch.Command{
			Args: []string{"node", filepath.Join(built, "bench/worker.js"), library},
			Env:  []string{"NODE_PATH=" + filepath.Join(checkout, "sdk/node/node_modules")},
		}
		if _, err := os.Stat(built); err == nil {
			return command, nil
		}
		return command, testbed.BuildNodeJS(ctx, checkout, built)
	}
}

func pythonWorker(concurrency string) workerBuilder {
	return func(ctx context.Context, checkout, _ string) (launch.Command, error) {
		// The python3 in PATH may be a script that needs variables, and a worker inherits none.
		python, err := exec.CommandContext(ctx, "python3", "-c", "import sys; print(sys.executable)").Output()
		if err != nil {
			return launch.Command{}, fmt.Errorf("cannot run python3: %w", err)
		}
		return launch.Command{
			Args: []string{strings.TrimSpace(string(python)), "bench/worker.py", concurrency},
			Env:  []string{"PYTHONPATH=src"},
			Dir:  filepath.Join(checkout, "sdk/python"),
		}, nil
	}
}
