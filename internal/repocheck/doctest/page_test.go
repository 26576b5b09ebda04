package doctest

import (
	"bytes"
	"fmt"
	"io/fs"
	"os"
	"path"
	"strings"
	"testing"
	"unicode"

	"github.com/yuin/goldmark"
	"github.com/yuin/goldmark/ast"
	"github.com/yuin/goldmark/extension"
	"github.com/yuin/goldmark/text"
)

const root = "../../.."

// A page is a parsed Markdown file.
type page struct {
	name    string // the path from the root of the repository
	anchors map[string]bool
	links   []string
	blocks  []block
}

// A block is a fenced code block.
type block struct {
	place string // file and line
	info  string // what follows the opening fence, such as "yaml helm"
	text  string
}

// files returns the files of the repository whose names end in the suffix.
func files(t *testing.T, suffix string) []string {
	t.Helper()
	var names []string
	err := fs.WalkDir(os.DirFS(root), ".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if entry.IsDir() && isIgnored(entry.Name()) {
			return fs.SkipDir
		}
		if strings.HasSuffix(name, suffix) && entry.Type().IsRegular() {
			names = append(names, name)
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return names
}

func isIgnored(directory string) bool {
	switch directory {
	case "dist", "bin", "node_modules", ".venv", ".git":
		return true
	}
	return false
}

func read(t *testing.T, name string) []byte {
	t.Helper()
	data, err := os.ReadFile(path.Join(root, name))
	if err != nil {
		t.Fatal(err)
	}
	return data
}

// readPages returns all pages by their names.
func readPages(t *testing.T) map[string]*page {
	pages := map[string]*page{}
	for _, name := range files(t, ".md") {
		pages[name] = parsePage(name, read(t, name))
	}
	return pages
}

// blocksIn returns the blocks of all pages that are in a language.
func blocksIn(t *testing.T, language string) []block {
	var blocks []block
	for _, p := range readPages(t) {
		for _, b := range p.blocks {
			if first, _, _ := strings.Cut(b.info, " "); first == language {
				blocks = append(blocks, b)
			}
		}
	}
	if len(blocks) == 0 {
		t.Fatalf("no page has a %s block", language)
	}
	return blocks
}

func parsePage(name string, source []byte) *page {
	p := &page{name: name, anchors: map[string]bool{}}
	document := goldmark.New(goldmark.WithExtensions(extension.Table)).Parser().Parse(text.NewReader(source))
	_ = ast.Walk(document, func(node ast.Node, entering bool) (ast.WalkStatus, error) {
		if !entering {
			return ast.WalkContinue, nil
		}
		switch n := node.(type) {
		case *ast.Heading:
			p.addAnchor(string(n.Lines().Value(source)))
		case *ast.Link:
			p.links = append(p.links, string(n.Destination))
		case *ast.Image:
			p.links = append(p.links, string(n.Destination))
		case *ast.FencedCodeBlock:
			if n.Info != nil {
				line := 1 + bytes.Count(source[:n.Info.Segment.Start], []byte("\n"))
				p.blocks = append(p.blocks, block{fmt.Sprint(name, ":", line), string(n.Info.Value(source)), string(n.Lines().Value(source))})
			}
		}
		return ast.WalkContinue, nil
	})
	return p
}

// addAnchor adds the anchor that GitHub gives a heading.
func (p *page) addAnchor(heading string) {
	slug := strings.Map(func(c rune) rune {
		switch {
		case c == ' ':
			return '-'
		case c == '-' || c == '_' || unicode.IsLetter(c) || unicode.IsDigit(c):
			return unicode.ToLower(c)
		}
		return -1
	}, heading)
	anchor := slug
	for n := 1; p.anchors[anchor]; n++ {
		anchor = fmt.Sprint(slug, "-", n)
	}
	p.anchors[anchor] = true
}
