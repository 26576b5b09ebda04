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

// A side is a kind of worker, with the servers that it needs.
type side struct {
	name, title string
	worker      func(*workspace, context.Context) (launch.Command, error)
	variant     string // the worker's first argument
	start       func(context.Context, *workspace, testbed.Bed, []row) (store, error)
}

func sides() []side {
	return []side{
		{"go", "Go", (*workspace).goWorker, "--worker", startForGRPC},
		{"node", "Node.js", (*workspace).nodeJSWorker, "ringlimit", startForHTTP},
		{"asyncio", "Python, asyncio", (*workspace).pythonWorker, "asyncio", startForHTTP},
		{"threads", "Python, threads", (*workspace).pythonWorker, "threads", startForHTTP},
		{"bottleneck", "Bottleneck with Redis", (*workspace).nodeJSWorker, "bottleneck", startRedis},
	}
}

// A workspace builds programs from the checkout, each at most once.
type workspace struct {
	checkout, dir string
	ringlimit     string
	hasNodeJS     bool
}

func (w *workspace) server(ctx context.Context) (program string, err error) {
	if w.ringlimit == "" {
		w.ringlimit, err = testbed.BuildRinglimit(ctx, w.dir)
	}
	return w.ringlimit, err
}

func (*workspace) goWorker(context.Context) (launch.Command, error) {
	self, err := os.Executable()
	return launch.Command{Args: []string{self}}, err
}

func (w *workspace) nodeJSWorker(ctx context.Context) (launch.Command, error) {
	built := filepath.Join(w.dir, "node")
	if !w.hasNodeJS {
		if err := testbed.BuildNodeJS(ctx, w.checkout, built); err != nil {
			return launch.Command{}, err
		}
		w.hasNodeJS = true
	}
	return launch.Command{
		Args: []string{"node", filepath.Join(built, "bench/worker.js")},
		Env:  []string{"NODE_PATH=" + filepath.Join(w.checkout, "sdk/node/node_modules"), "RINGLIMIT_NAMESPACE=bench"},
	}, nil
}

func (w *workspace) pythonWorker(ctx context.Context) (launch.Command, error) {
	// The python3 in PATH may be a script that needs variables, and a worker inherits none.
	python, err := exec.CommandContext(ctx, "python3", "-c", "import sys; print(sys.executable)").Output()
	if err != nil {
		return launch.Command{}, fmt.Errorf("cannot run python3: %w", err)
	}
	return launch.Command{
		Args: []string{strings.TrimSpace(string(python)), "bench/worker.py"},
		Env:  []string{"PYTHONPATH=src"},
		Dir:  filepath.Join(w.checkout, "sdk/python"),
	}, nil
}
