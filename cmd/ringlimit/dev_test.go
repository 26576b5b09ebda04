package main

import (
	"context"
	"io"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/server/servertest"
	"github.com/ringlimit/ringlimit/internal/server/settings"
)

// If a whole cluster stops, no node can take over the counters, and none waits.
func TestColdStop(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	out, in := io.Pipe()
	defer out.Close()
	var stderr servertest.Buffer
	code := make(chan int)
	args := []string{"dev", "--base-port", strconv.Itoa(ports.take(30))}
	go func() { code <- run(ctx, args, func(string) (string, bool) { return "", false }, in, &stderr) }()
	if _, err := out.Read(make([]byte, 1)); err != nil {
		t.Fatal(err)
	}
	go io.Copy(io.Discard, out)
	began := time.Now()
	cancel()
	if got := <-code; got != exitOK {
		t.Errorf("exit code %d\n%s", got, &stderr)
	}
	took := time.Since(began)
	t.Logf("three nodes stopped in %v", took)
	if took > settings.Default().DrainTimeout/3 {
		t.Errorf("the nodes wait for each other: %v\n%s", took, &stderr)
	}
}

// The warnings of nodes that stop together are not shown, but earlier warnings and all errors are.
func TestDevStopsQuietly(t *testing.T) {
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	var stderr strings.Builder
	c := &command{stderr: &stderr, logFormat: "text"}
	log, err := c.logger(devLogLevel{stopping: ctx.Done()})
	if err != nil {
		t.Fatal(err)
	}
	log.Warn("early warning")
	stop()
	log.Warn("late warning")
	log.Error("late error")
	for message, want := range map[string]bool{"early warning": true, "late warning": false, "late error": true} {
		if got := strings.Contains(stderr.String(), message); got != want {
			t.Errorf("%s: logged is %t, want %t", message, got, want)
		}
	}
}
