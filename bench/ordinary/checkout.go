package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
)

// checkoutRoot looks for the repository in the working directory and its parents.
func checkoutRoot() (string, error) {
	dir, err := os.Getwd()
	if err != nil {
		return "", err
	}
	for {
		if _, err := os.Stat(filepath.Join(dir, "cmd", "ringlimit")); err == nil {
			return dir, nil
		}
		if dir == filepath.Dir(dir) {
			return "", errors.New("the working directory must be in a checkout of ringlimit")
		}
		dir = filepath.Dir(dir)
	}
}

// buildRinglimit builds the checkout's program into dir, and returns its path.
func buildRinglimit(ctx context.Context, dir string) (string, error) {
	root, err := checkoutRoot()
	if err != nil {
		return "", err
	}
	binary := filepath.Join(dir, "ringlimit")
	output, err := exec.CommandContext(ctx, "go", "build", "-C", root, "-o", binary, "./cmd/ringlimit").CombinedOutput()
	if err != nil {
		return "", fmt.Errorf("cannot build ringlimit: %w\n%s", err, output)
	}
	return binary, nil
}

// readExample reads a file in the checkout's examples directory.
func readExample(name string) (string, error) {
	root, err := checkoutRoot()
	if err != nil {
		return "", err
	}
	text, err := os.ReadFile(filepath.Join(root, "examples", name))
	return string(text), err
}
