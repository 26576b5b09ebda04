package main

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"

	"github.com/ringlimit/ringlimit/internal/testkit/launch"
)

// buildRevision builds the program as it was at a commit into the folder dir, and
// returns its path. The working directory must be in the repository, and the commit in
// its history.
func buildRevision(ctx context.Context, dir, revision string) (string, error) {
	source := filepath.Join(dir, "source-"+revision)
	if err := os.Mkdir(source, 0o700); err != nil {
		return "", err
	}
	archive := source + ".tar"
	for _, step := range [][]string{
		{"git", "archive", "--output", archive, revision + ":./"},
		{"tar", "-xf", archive, "-C", source},
	} {
		if out, err := exec.CommandContext(ctx, step[0], step[1:]...).CombinedOutput(); err != nil {
			return "", fmt.Errorf("cannot get the source of %s (a shallow clone lacks it: git fetch --unshallow): %w\n%s", revision, err, out)
		}
	}
	return launch.Build(ctx, source, filepath.Join(dir, "ringlimit-"+revision))
}
