package main

import (
	"bufio"
	"context"
	"io"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
)

func TestAClosedLogDoesNotKillTheNode(t *testing.T) {
	t.Parallel()
	reader, closed, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	reader.Close()
	defer closed.Close()
	args := []string{"serve", "--name=a"}
	for _, port := range []string{"http", "grpc", "peer", "gossip", "admin"} {
		args = append(args, "--"+port+"=127.0.0.1:0")
	}
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	node := exec.CommandContext(ctx, "ringlimit", args...)
	node.Stderr = closed
	stdout, _ := node.StdoutPipe()
	if err := node.Start(); err != nil {
		t.Fatal(err)
	}
	line, _ := bufio.NewReader(stdout).ReadString('\n')
	node.Process.Signal(os.Interrupt)
	err = node.Wait()
	if err != nil || !strings.HasPrefix(line, "a is ready") {
		t.Errorf("the node printed %q, and ended with %v", line, err)
	}
}

func TestStalledOutputDoesNotKeepANodeFromExiting(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		noVariables := func(string) (string, bool) { return "", false }
		for _, line := range []string{"serve --log-format=wrong", "dev --nodes=0 --output=json"} {
			reader, stalled := io.Pipe()
			t.Cleanup(func() { reader.Close() })
			began := time.Now()
			code := run(t.Context(), strings.Fields(line), noVariables, stalled, stalled)
			if code != exitError || time.Since(began) != time.Second {
				t.Errorf("%s: exit code %d after %v", line, code, time.Since(began))
			}
		}
	})
}
