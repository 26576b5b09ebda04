package main

import (
	"context"
	"path/filepath"

	"github.com/ringlimit/ringlimit/bench/internal/testbed"
)

// A workspace has the programs that a run builds from the checkout.
type workspace struct{ checkout, dir string }

func (w workspace) source(path string) string { return filepath.Join(w.checkout, path) }

func (w workspace) built(path string) string { return filepath.Join(w.dir, path) }

// run runs a command in a directory of the checkout.
func (w workspace) run(ctx context.Context, dir, program string, args ...string) error {
	return testbed.Run(ctx, w.source(dir), program, args...)
}

func (w workspace) buildGo(ctx context.Context) error {
	return w.run(ctx, "bench/service", "go", "build", "-o", w.dir, "./internal/embedded", "./internal/plain")
}

func (w workspace) buildNodeJS(ctx context.Context) error {
	return testbed.BuildNodeJS(ctx, w.checkout, w.built("node"))
}

func (w workspace) buildPython(ctx context.Context) error {
	if err := w.run(ctx, "sdk/python", "python3", "-m", "venv", w.built("python")); err != nil {
		return err
	}
	pip := w.built("python/bin/pip")
	return w.run(ctx, "sdk/python", pip, "install", "--constraint", "requirements-test.txt", "Flask-Limiter", "gunicorn", "redis")
}
