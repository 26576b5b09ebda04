package layers

import (
	"cmp"
	"fmt"
	"go/token"
	"os"
	"path"
	"regexp"
	"strconv"
	"strings"
	"testing"
)

// A diagram has the layer of each folder in docs/architecture.md. A folder stands for itself and all folders below it,
// unless a longer name is listed too. "examples/*" stands only for the folders below.
type diagram map[string]int

var (
	// A row has a layer, folders, and perhaps a description that ends with subpackages in parentheses.
	diagramRow = regexp.MustCompile(`(?m)^ ?(\d+)  ([^ ,\n]+(?:, [^ ,\n]+)*)(?:  .*?(?:\((.*)\))?)?$`)
	subpackage = regexp.MustCompile(`(\w+) (\d+)`)
)

func readDiagram(t *testing.T) diagram {
	page, err := os.ReadFile("../../../docs/architecture.md")
	if err != nil {
		t.Fatal(err)
	}
	d := diagram{}
	for _, row := range diagramRow.FindAllStringSubmatch(string(page), -1) {
		folders := strings.Split(row[2], ", ")
		for _, folder := range folders {
			d[folder], _ = strconv.Atoi(row[1])
		}
		for _, sub := range subpackage.FindAllStringSubmatch(row[3], -1) {
			d[path.Join(folders[0], sub[1])], _ = strconv.Atoi(sub[2])
		}
	}
	return d
}

// layer returns the layer of a folder, or 0 if it has none.
func (d diagram) layer(folder string) int {
	layer := d[folder]
	for parent := path.Dir(folder); layer == 0 && parent != root; parent = path.Dir(parent) {
		layer = cmp.Or(d[parent+"/*"], d[parent])
	}
	return layer
}

// violations lists the ways in which a file contradicts the diagram.
func (d diagram) violations(s source) []string {
	own := d.layer(s.folder)
	if own == 0 {
		return []string{fmt.Sprintf("%s: the diagram in docs/architecture.md has no layer for %s", s.name, s.folder)}
	}
	var bad []string
	for _, imported := range s.imports {
		if s.test || imported != module && !strings.HasPrefix(imported, module+"/") {
			continue
		}
		other := d.layer(folderOf(imported))
		if other > own {
			bad = append(bad, fmt.Sprintf("%s is in layer %d, but imports %s from layer %d", s.name, own, imported, other))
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
	for folder := range d {
		if _, err := os.Stat("../../../" + strings.TrimSuffix(folder, "/*")); err != nil {
			t.Errorf("the diagram names %s: %v", folder, err)
		}
	}
}

func TestTheDiagramCanBeViolated(t *testing.T) {
	d := readDiagram(t)
	for _, s := range []source{
		{folder: "internal/engine", imports: []string{module + "/internal/node"}},
		{folder: "internal/node", imports: []string{module}},
		{folder: "owner/disk", imports: []string{module + "/forward/peerrpc"}},
		{folder: "internal/engine", imports: []string{module + "/internal/hold/holds"}},
		{folder: "internal/misc"},
	} {
		if got := d.violations(s); len(got) != 1 {
			t.Errorf("%s importing %v: got %q, want one violation", s.folder, s.imports, got)
		}
	}
}
