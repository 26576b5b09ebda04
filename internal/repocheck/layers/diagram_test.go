package layers

import (
	"fmt"
	"go/token"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// A diagram lists the layers of docs/architecture.md from the top to the bottom.
type diagram []diagramLayer

// A diagramLayer has folders. Each stands for itself and all folders below it, unless a longer name
// is listed too. "examples/*" stands only for the folders below.
type diagramLayer struct {
	id      string
	folders []string
}

var (
	diagramBox    = regexp.MustCompile(`(?m)^ *(\w+)\["<b>.*<br>(.*)"\]$`) // the last line of a box lists its folders
	diagramArrows = regexp.MustCompile(`(?m)^ *\w+( --> \w+)+$`)
)

func readDiagram(t *testing.T) diagram {
	page, err := os.ReadFile("../../../docs/architecture.md")
	if err != nil {
		t.Fatal(err)
	}
	var d diagram
	var ids []string
	for _, box := range diagramBox.FindAllStringSubmatch(string(page), -1) {
		folders := strings.Split(strings.Replace(box[2], "the root", root, 1), ", ")
		d = append(d, diagramLayer{box[1], folders})
		ids = append(ids, box[1])
	}
	arrows := strings.TrimSpace(diagramArrows.FindString(string(page)))
	if want := strings.Join(ids, " --> "); len(d) == 0 || arrows != want {
		t.Fatalf("the arrows of the diagram are %q, want %q", arrows, want)
	}
	return d
}

// depth returns the index of the layer that has the folder, or -1.
func (d diagram) depth(folder string) int {
	names := []string{folder}
	for parent := path.Dir(folder); parent != root; parent = path.Dir(parent) {
		names = append(names, parent+"/*", parent)
	}
	for _, name := range names {
		if i := slices.IndexFunc(d, func(l diagramLayer) bool { return slices.Contains(l.folders, name) }); i >= 0 {
			return i
		}
	}
	return -1
}

// violations lists the ways in which a file contradicts the diagram.
func (d diagram) violations(s source) []string {
	own := d.depth(s.folder)
	if own < 0 {
		return []string{fmt.Sprintf("%s: the diagram in docs/architecture.md has no layer for %s", s.name, s.folder)}
	}
	var bad []string
	for _, imported := range s.imports {
		if s.test || imported != module && !strings.HasPrefix(imported, module+"/") {
			continue
		}
		if other := d.depth(folderOf(imported)); other >= 0 && other < own {
			bad = append(bad, fmt.Sprintf("%s imports %s, but the layer %s is below %s", s.name, imported, d[own].id, d[other].id))
		}
	}
	return bad
}

func TestImportsFollowTheDiagram(t *testing.T) {
	d := readDiagram(t)
	sources, err := readSources(os.DirFS("../../.."), token.NewFileSet())
	if err != nil {
		t.Fatal(err)
	}
	for _, s := range sources {
		for _, violation := range d.violations(s) {
			t.Error(violation)
		}
	}
	for _, l := range d {
		for _, folder := range l.folders {
			if _, err := os.Stat("../../../" + strings.TrimSuffix(folder, "/*")); err != nil {
				t.Errorf("the layer %s: %v", l.id, err)
			}
		}
	}
}

func TestTheDiagramCanBeViolated(t *testing.T) {
	d := readDiagram(t)
	for _, s := range []source{
		{folder: "internal/engine", imports: []string{module + "/internal/node"}},
		{folder: "internal/node", imports: []string{module}},
		{folder: "owner/disk", imports: []string{module + "/forward/peerrpc"}},
		{folder: "internal/misc"},
	} {
		if got := d.violations(s); len(got) != 1 {
			t.Errorf("%s importing %v: got %q, want one violation", s.folder, s.imports, got)
		}
	}
}
