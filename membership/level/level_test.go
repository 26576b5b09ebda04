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

func TestTableIsComplete(t *testing.T) {
	if Minimum > Current || Current > Highest || releases[len(releases)-1].level != Current {
		t.Errorf("Minimum is %d and Current is %d, with the releases %v", Minimum, Current, releases)
	}
	for capability, want := range map[uint8]string{Original: "0.1.0", Refunds: "0.3.0", Accounts: "0.4.0", ResetMarks: "0.5.0", ExactWindows: "0.6.0", SlidingWindows: "0.7.0", RaisesForEveryone: "0.8.0", Current + 1: "a later release"} {
		if got := Release(capability); got != want {
			t.Errorf("Release(%d) = %q, want %q", capability, got, want)
		}
	}
}

func TestEachReleaseAddsAtMostOneLevel(t *testing.T) {
	if Current > Minimum+1 {
		t.Errorf("Current is %d, but all capabilities since the previous release must share level %d", Current, Minimum+1)
	}
	for i, r := range releases[1:] {
		previous := releases[i]
		if r.version == previous.version {
			t.Errorf("%s has the levels %d and %d", r.version, previous.level, r.level)
		}
		if previous.level >= Accounts && r.level != previous.level+1 {
			t.Errorf("%s has level %d, want %d", r.version, r.level, previous.level+1)
		}
	}
}

// Without this test, raising Minimum too early would make room for a second level in one release.
func TestMinimumIsTheLevelOfARelease(t *testing.T) {
	changelog, err := os.ReadFile("../../CHANGELOG.md")
	if err != nil {
		t.Fatal(err)
	}
	if !bytes.Contains(changelog, []byte("\n## ["+Release(Minimum)+"]")) {
		t.Errorf("Minimum requires %s, which the changelog does not list as a release", Release(Minimum))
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
