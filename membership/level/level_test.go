package level

import (
	"bytes"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

func TestEachReleaseAddsAtMostOneLevel(t *testing.T) {
	if Current > Minimum+1 {
		t.Errorf("Current is %d, but all capabilities since the previous release must share level %d", Current, Minimum+1)
	}
	if Minimum > Current || Current > Highest {
		t.Errorf("Current is %d, but must be from %d to %d", Current, Minimum, Highest)
	}
}

// Without this test, raising Minimum too early would make room for a second level in one release.
func TestMinimumIsTheLevelOfARelease(t *testing.T) {
	changelog, err := os.ReadFile("../../CHANGELOG.md")
	if err != nil {
		t.Fatal(err)
	}
	if !bytes.Contains(changelog, []byte("\n## ["+PreviousRelease+"]")) {
		t.Errorf("Minimum requires %s, which the changelog does not list as a release", PreviousRelease)
	}
}

// A comparison such as m.Level < CurrentLevel would take the previous release for an outdated one as soon as the
// level is raised.
func TestNoCodeComparesWithTheCurrentLevel(t *testing.T) {
	const current = `(\w+\.CurrentLevel|level\.Current)\b`
	comparison := regexp.MustCompile(`(<|>|<=|>=|==|!=) ` + current + `|` + current + ` (<|>|==|!=)|level\.Has\(.*` + current)
	repository := os.DirFS(filepath.Join("..", ".."))
	err := fs.WalkDir(repository, ".", func(path string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case entry.Name() == "node_modules" || entry.Name() == ".git" && entry.IsDir():
			return fs.SkipDir
		case !strings.HasSuffix(path, ".go") || strings.HasSuffix(path, "_test.go"):
			return nil
		}
		source, err := fs.ReadFile(repository, path)
		if !bytes.Contains(source, []byte(".Current")) { // much faster than the regular expression
			return err
		}
		if found := comparison.Find(source); found != nil {
			t.Errorf("%s has %q; ask for a capability by name instead", path, found)
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
}
