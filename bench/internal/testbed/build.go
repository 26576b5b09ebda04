package testbed

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
)

// Run runs a command in dir. An error includes the command's output.
func Run(ctx context.Context, dir, program string, args ...string) error {
	cmd := exec.CommandContext(ctx, program, args...)
	cmd.Dir = dir
	if output, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("%v: %w\n%s", cmd, err, output)
	}
	return nil
}

// BuildNodeJS compiles the checkout's Node.js package and its benchmarks into dir. To run them, set NODE_PATH to
// sdk/node/node_modules, which it installs if necessary.
func BuildNodeJS(ctx context.Context, checkout, dir string) error {
	source := filepath.Join(checkout, "sdk/node")
	if _, err := os.Stat(filepath.Join(source, "node_modules")); err != nil {
		if err := Run(ctx, source, "npm", "ci", "--prefer-offline", "--no-audit", "--ignore-scripts"); err != nil {
			return err
		}
	}
	return Run(ctx, source, filepath.Join(source, "node_modules/.bin/tsc"), "--project", "tsconfig.emit.json", "--outDir", dir)
}
