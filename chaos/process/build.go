package process

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"

	"github.com/ringlimit/ringlimit/internal/testkit/launch"
)

// Program is the package of the program that chaos is about.
const Program = launch.Program

// Build builds the program as the file binary, and returns its path. The working directory
// must be in the repository.
func Build(ctx context.Context, binary string, flags ...string) (string, error) {
	return launch.Build(ctx, ".", binary, flags...)
}

// BuildService is like Build, but builds the service that embeds ringlimit.
func BuildService(ctx context.Context, binary string, flags ...string) (string, error) {
	return launch.BuildPackage(ctx, ".", "github.com/ringlimit/ringlimit/chaos/service", binary, flags...)
}

// BuildRevision builds the program as it was at a commit into the folder dir, and
// returns its path. The working directory must be in the repository, and the commit in
// its history.
func BuildRevision(ctx context.Context, dir, revision string) (string, error) {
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
