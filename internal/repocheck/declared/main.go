// Command declared prints the names in its input that a checkout declares and exports.
//
//	echo "front/httpfront Config.Edge" | declared ~/ringlimit
//
// Each line has the directory of a package, and a name such as Config or Config.Edge. A line without a name asks only for
// the package. The command compiles nothing, so it needs none of the large dependencies of the adapters.
package main

import (
	"bufio"
	"fmt"
	"go/ast"
	"go/build"
	"go/parser"
	"go/token"
	"go/types"
	"io/fs"
	"log"
	"os"
	"path"
	"path/filepath"
	"strings"
)

const module = "github.com/ringlimit/ringlimit"

func main() {
	if len(os.Args) != 2 {
		log.Fatal("usage: declared CHECKOUT <NAMES")
	}
	c := newCheckout(os.Args[1])
	lines := bufio.NewScanner(os.Stdin)
	for lines.Scan() {
		dir, name, _ := strings.Cut(lines.Text(), " ")
		if c.declares(dir, name) {
			fmt.Println(lines.Text())
		}
	}
	if err := lines.Err(); err != nil {
		log.Fatal(err)
	}
}

// A checkout imports its own packages from source. Other imports fail, which hides no name that the checkout declares.
type checkout struct {
	root     string
	files    *token.FileSet
	packages map[string]*types.Package // by import path
}

func newCheckout(root string) *checkout {
	return &checkout{root: root, files: token.NewFileSet(), packages: map[string]*types.Package{}}
}

func (c *checkout) declares(dir, name string) bool {
	p, err := c.Import(path.Join(module, dir))
	if err != nil {
		return false
	}
	if name == "" {
		return true
	}
	name, member, isMember := strings.Cut(name, ".")
	object := p.Scope().Lookup(name)
	if object != nil && isMember {
		object, _, _ = types.LookupFieldOrMethod(object.Type(), true, nil, member)
	}
	return object != nil && object.Exported()
}

func (c *checkout) Import(importPath string) (*types.Package, error) {
	if p := c.packages[importPath]; p != nil {
		return p, nil
	}
	dir, isOurs := strings.CutPrefix(importPath+"/", module+"/")
	if !isOurs {
		return nil, fs.ErrNotExist
	}
	source, err := build.ImportDir(filepath.Join(c.root, dir), 0)
	if err != nil || len(source.GoFiles) == 0 {
		return nil, fs.ErrNotExist
	}
	var files []*ast.File
	for _, name := range source.GoFiles {
		file, err := parser.ParseFile(c.files, filepath.Join(source.Dir, name), nil, parser.SkipObjectResolution)
		if err != nil {
			return nil, err
		}
		files = append(files, file)
	}
	config := types.Config{Importer: c, IgnoreFuncBodies: true, Error: func(error) {}}
	c.packages[importPath], _ = config.Check(importPath, c.files, files, nil) // the failed imports cause errors
	return c.packages[importPath], nil
}
