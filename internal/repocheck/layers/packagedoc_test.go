package layers

import (
	"go/doc"
	"go/parser"
	"go/token"
	"io/fs"
	"os"
	"path"
	"slices"
	"strings"
	"testing"
)

// packagesForUsers lists the importable packages of the main module that are more than machinery.
var packagesForUsers = []string{
	".", "admin", "api/ringlimit/v1", "client", "front", "front/grpclimit", "front/httpfront", "limit", "limiter", "ringlimittest",
	"promlimit", "rules", "examples/llm/fakemodel",
}

// pkg.go.dev lists every importable package with the first sentence of its comment, and most users need only two.
func TestFirstSentenceMarksMachinery(t *testing.T) {
	for folder, sentence := range firstSentences(t, os.DirFS("../../..")) {
		marked := strings.Contains(sentence, "internal machinery") || strings.Contains(sentence, "test harness")
		if sentence == "" || marked == slices.Contains(packagesForUsers, folder) {
			t.Errorf(`%s: %q must say "internal machinery" or "test harness", unless the package is in packagesForUsers`, folder, sentence)
		}
	}
}

// firstSentences returns the first sentence of each importable package's comment, by folder.
func firstSentences(t *testing.T, fsys fs.FS) map[string]string {
	sentences := map[string]string{}
	err := fs.WalkDir(fsys, ".", func(name string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case entry.IsDir() && !isImportable(fsys, name):
			return fs.SkipDir
		case !strings.HasSuffix(name, ".go") || strings.HasSuffix(name, "_test.go"):
			return nil
		}
		text, err := fs.ReadFile(fsys, name)
		if err != nil {
			return err
		}
		file, err := parser.ParseFile(token.NewFileSet(), name, text, parser.PackageClauseOnly|parser.ParseComments)
		if err != nil {
			return err
		}
		if file.Name.Name != "main" {
			sentences[path.Dir(name)] += new(doc.Package).Synopsis(file.Doc.Text())
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return sentences
}

// isImportable reports whether other modules can import the main module's packages in and below a folder.
func isImportable(fsys fs.FS, folder string) bool {
	if folder == "." {
		return true
	}
	name := path.Base(folder)
	if strings.HasPrefix(name, ".") || slices.Contains([]string{"internal", "testdata", "node_modules"}, name) {
		return false
	}
	_, err := fs.Stat(fsys, path.Join(folder, "go.mod"))
	return err != nil
}
