package doctest

import (
	"cmp"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// isFile reports whether a Go block is a whole file. Other blocks are excerpts from files of the repository.
func isFile(b block) bool {
	return strings.HasPrefix(b.text, "package ") || strings.Contains(b.text, "\npackage ")
}

// savedFile matches the start of a block that the reader of a guide saves under a name, such as main.go.
var savedFile = regexp.MustCompile(`^// \w+\.go\n`)

// The files are laid over the module, so nothing is written to the repository.
func TestGoFilesCompile(t *testing.T) {
	module, err := filepath.Abs(root)
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	overlay := map[string]string{}
	var packages []string
	projects := map[string]string{} // the package of each page's saved files, which may use each other
	for i, b := range blocksIn(t, "go") {
		if !isFile(b) {
			continue
		}
		name := fmt.Sprint("snippet", i)
		source := filepath.Join(dir, name+".go")
		if err := os.WriteFile(source, []byte("//line "+b.place+"\n\n"+b.text), 0o600); err != nil {
			t.Fatal(err)
		}
		pkg := name
		if savedFile.MatchString(b.text) {
			page, _, _ := strings.Cut(b.place, ":")
			pkg = cmp.Or(projects[page], name)
			projects[page] = pkg
		}
		overlay[filepath.Join(module, pkg, name+".go")] = source
		if pkg == name {
			packages = append(packages, "./"+pkg)
		}
	}
	if len(packages) == 0 {
		t.Fatal("no page has a complete Go file")
	}
	config, err := json.Marshal(map[string]any{"Replace": overlay})
	if err != nil {
		t.Fatal(err)
	}
	configFile := filepath.Join(dir, "overlay.json")
	if err := os.WriteFile(configFile, config, 0o600); err != nil {
		t.Fatal(err)
	}
	// With -export, go list compiles the packages and saves the time of linking them.
	args := append([]string{"list", "-C", module, "-export", "-overlay", configFile}, packages...)
	if out, err := exec.CommandContext(t.Context(), "go", args...).CombinedOutput(); err != nil {
		t.Errorf("%v\n%s", err, out)
	}
}

// normalize removes blank lines and differences in spacing. Each line has a newline before and after it.
func normalize(code string) string {
	var lines []string
	for line := range strings.Lines(code) {
		if words := strings.Fields(line); len(words) > 0 {
			lines = append(lines, strings.Join(words, " "))
		}
	}
	return "\n" + strings.Join(lines, "\n") + "\n"
}

// hasExcerpt reports whether a file has the lines of an excerpt. A line "// ..." skips ahead. Both are normalized.
func hasExcerpt(file, excerpt string) bool {
	for part := range strings.SplitSeq(excerpt, "// ...\n") {
		part = "\n" + strings.TrimPrefix(part, "\n")
		_, rest, found := strings.Cut(file, part)
		if !found {
			return false
		}
		file = "\n" + rest
	}
	return true
}

func TestGoExcerptsAreFromCompiledFiles(t *testing.T) {
	var sources []string
	for _, name := range files(t, ".go") {
		sources = append(sources, normalize(string(read(t, name))))
	}
	for _, b := range blocksIn(t, "go") {
		excerpt := normalize(b.text)
		if !isFile(b) && !slices.ContainsFunc(sources, func(file string) bool { return hasExcerpt(file, excerpt) }) {
			t.Errorf("%s: no Go file has these lines; add them to examples/manual:\n%s", b.place, b.text)
		}
	}
}

func TestHasExcerpt(t *testing.T) {
	file := normalize("func f() {\n\ta()\n\n\tb()\n\tc()\n}\n")
	for excerpt, want := range map[string]bool{
		"a()\nb()":         true,
		"a()\n// ...\nc()": true,
		"a()\nc()":         false,
		"c()\n// ...\na()": false,
		"f() {":            false,
	} {
		if got := hasExcerpt(file, normalize(excerpt)); got != want {
			t.Errorf("hasExcerpt(%q) = %v, want %v", excerpt, got, want)
		}
	}
}
