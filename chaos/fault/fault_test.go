package fault

import (
	"os/exec"
	"path"
	"strings"
	"testing"

	"github.com/ringlimit/ringlimit/internal/testkit/longtest"
)

// Each edit still finds its place in the source, and what it makes of it compiles.
func TestFaultsCompile(t *testing.T) {
	longtest.Skip(t)
	for _, f := range faults {
		t.Run(f.Name, func(t *testing.T) {
			t.Parallel()
			overlay, err := f.overlay(t.Context(), t.TempDir())
			if err != nil {
				t.Fatal(err)
			}
			args := []string{"build", "-overlay", overlay}
			for _, e := range f.Edits {
				args = append(args, packageOf(e.File))
			}
			if out, err := exec.CommandContext(t.Context(), "go", args...).CombinedOutput(); err != nil {
				t.Errorf("%v\n%s", err, out)
			}
		})
	}
}

func packageOf(file string) string {
	if standard, ok := strings.CutPrefix(file, "$GOROOT/src/"); ok {
		return path.Dir(standard)
	}
	return "github.com/ringlimit/ringlimit/" + path.Dir(file)
}

func TestUnknownFault(t *testing.T) {
	if _, err := Build(t.Context(), t.TempDir(), "nope"); err == nil || !strings.Contains(err.Error(), "nope: no such fault; there are merge, ") {
		t.Error(err)
	}
}

func TestEditsThatDoNotFit(t *testing.T) {
	for want, e := range map[string]Edit{
		"not there any more": {File: "ring/ring.go", Old: "no such line"},
		"make the edit":      {File: "ring/ring.go", Old: "return"},
		"no such file":       {File: "ring/nope.go", Old: "x"},
	} {
		f := Fault{"bad", []Edit{e}}
		if _, err := f.overlay(t.Context(), t.TempDir()); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%v, want %q", err, want)
		}
	}
}
