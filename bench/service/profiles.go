package main

import (
	"context"
	"fmt"
	"math"
	"net/http"
	"os"
	"path/filepath"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/ringlimit/ringlimit/internal/testkit/launch"
)

// startProfiles saves CPU profiles of the nodes, if the options ask for them. The returned function waits for the files.
func (s *side) startProfiles(ctx context.Context, opts *options, row string, round int, length time.Duration) (wait func() error) {
	var group errgroup.Group
	if opts.profiles == "" {
		return group.Wait
	}
	if s.limiter == ringlimitAsync {
		row += "-async"
	}
	for _, n := range s.nodes {
		file := filepath.Join(opts.profiles, row, fmt.Sprintf("%s.cpu.%d.pb.gz", n.Name, round))
		group.Go(func() error { return saveProfile(ctx, n, file, length) })
	}
	return group.Wait
}

// saveProfile rounds the length up to whole seconds, as pprof requires.
func saveProfile(ctx context.Context, n launch.Node, file string, length time.Duration) error {
	url := fmt.Sprintf("http://%s/debug/pprof/profile?seconds=%.0f", n.Admin, math.Ceil(length.Seconds()))
	profile, err := launch.Get(ctx, url, http.StatusOK)
	if err != nil {
		return err
	}
	if err := os.MkdirAll(filepath.Dir(file), 0o700); err != nil {
		return err
	}
	return os.WriteFile(file, []byte(profile), 0o600)
}
