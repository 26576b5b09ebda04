// Package fault is a part of the test harness that builds the program with one known fault, so that the scenarios
// can be tested themselves: each fault has one that has to notice it. The faults are edits that the go command makes
// while it builds (go build -overlay); the source has none of them.
//
// This package is part of the test harness: programs should use the packages ringlimit (to embed a node),
// client (to call a cluster) and ringlimittest (in tests) instead.
package fault

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	"github.com/ringlimit/ringlimit/internal/testkit/launch"
)

// A Fault is what a build does wrong.
type Fault struct {
	Name  string
	Edits []Edit
}

// An Edit replaces a piece of a file, which has to be there exactly once. The file is named from
// the repository's top, or begins with $GOROOT.
type Edit struct{ File, Old, New string }

// Build builds the program into the folder dir, with the fault of that name if there is
// one, and returns its path. The working directory must be in the repository.
func Build(ctx context.Context, dir, name string) (string, error) {
	return build(ctx, launch.Program, filepath.Join(dir, "ringlimit"), name)
}

// BuildService is like Build, but builds the service that embeds ringlimit.
func BuildService(ctx context.Context, dir, name string) (string, error) {
	return build(ctx, "github.com/ringlimit/ringlimit/chaos/service", filepath.Join(dir, "service"), name)
}

func build(ctx context.Context, pkg, binary, name string) (string, error) {
	if name == "" {
		return launch.BuildPackage(ctx, ".", pkg, binary)
	}
	binary += "-" + name
	f, err := find(name)
	if err != nil {
		return "", err
	}
	source := binary + "-source"
	if err := os.Mkdir(source, 0o700); err != nil {
		return "", err
	}
	overlay, err := f.overlay(ctx, source)
	if err != nil {
		return "", fmt.Errorf("fault %s: %w", name, err)
	}
	return launch.BuildPackage(ctx, ".", pkg, binary, "-overlay", overlay)
}

func find(name string) (Fault, error) {
	var names []string
	for _, f := range faults {
		if f.Name == name {
			return f, nil
		}
		names = append(names, f.Name)
	}
	return Fault{}, fmt.Errorf("%s: no such fault; there are %s", name, strings.Join(names, ", "))
}

// overlay writes the changed files into the folder dir, and beside them the file that
// tells the go command of them, whose path it returns.
func (f Fault) overlay(ctx context.Context, dir string) (string, error) {
	changed := map[string]string{} // by the original's path
	for i := range f.Edits {
		e := &f.Edits[i]
		original, err := e.original(ctx)
		if err != nil {
			return "", err
		}
		from := original
		if changed[original] != "" {
			from = changed[original]
		}
		to := filepath.Join(dir, fmt.Sprint(i)+".go")
		if err := e.apply(from, to); err != nil {
			return "", fmt.Errorf("%s: %w", e.File, err)
		}
		changed[original] = to
	}
	list, err := json.Marshal(map[string]any{"Replace": changed})
	if err != nil {
		return "", err
	}
	file := filepath.Join(dir, "overlay.json")
	return file, os.WriteFile(file, list, 0o600)
}

// original is the path of the file to be changed.
func (e *Edit) original(ctx context.Context) (string, error) {
	ask, file := []string{"list", "-find", "-f", "{{.Module.Dir}}", launch.Program}, e.File
	if rest, ok := strings.CutPrefix(file, "$GOROOT/"); ok {
		ask, file = []string{"env", "GOROOT"}, rest
	}
	out, err := exec.CommandContext(ctx, "go", ask...).Output()
	if err != nil {
		return "", fmt.Errorf("cannot find the source of %s: %w", e.File, err)
	}
	return filepath.Join(strings.TrimSpace(string(out)), file), nil
}

func (e *Edit) apply(from, to string) error {
	text, err := os.ReadFile(from)
	if err != nil {
		return err
	}
	switch n := strings.Count(string(text), e.Old); {
	case n == 0:
		return errors.New("the code to replace is not there any more; adapt the edit in chaos/fault")
	case n > 1:
		return fmt.Errorf("the code to replace is there %d times; make the edit in chaos/fault longer", n)
	}
	return os.WriteFile(to, []byte(strings.Replace(string(text), e.Old, e.New, 1)), 0o600)
}
