package layers

import (
	"os"
	"regexp"
	"testing"
)

// A page that leads through the code must not name files that are gone.
func TestArchitectureNamesFiles(t *testing.T) {
	for _, path := range []string{"docs/architecture.md", "docs/internals/walkthroughs.md"} {
		t.Run(path, func(t *testing.T) { checkNamedFiles(t, path) })
	}
}

func checkNamedFiles(t *testing.T, path string) {
	page, err := os.ReadFile("../../../" + path)
	if err != nil {
		t.Fatal(err)
	}
	named := regexp.MustCompile("`([a-z0-9_/]+\\.go)`").FindAllSubmatch(page, -1)
	if len(named) == 0 {
		t.Error("it names no files")
	}
	for _, name := range named {
		if _, err := os.Stat("../../../" + string(name[1])); err != nil {
			t.Error(err)
		}
	}
}
