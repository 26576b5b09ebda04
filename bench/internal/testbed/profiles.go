package testbed

import (
	"context"
	"path/filepath"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/ringlimit/ringlimit/bench/profile"
	"github.com/ringlimit/ringlimit/internal/testkit/launch"
)

// StartProfiles saves CPU profiles of the nodes in dir/row, unless dir is empty. The returned function waits for the files.
func StartProfiles(ctx context.Context, nodes []launch.Node, dir, row string, round int, length time.Duration) (wait func() error) {
	var group errgroup.Group
	if dir == "" || len(nodes) == 0 {
		return group.Wait
	}
	var sources []profile.Source
	for _, n := range nodes {
		sources = append(sources, profile.Source{Name: n.Name, Addr: n.Admin, Kinds: []string{profile.CPU}})
	}
	group.Go(func() error { return profile.Take(ctx, filepath.Join(dir, row), round, length, sources) })
	return group.Wait
}
