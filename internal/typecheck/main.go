// Command typecheck checks the types of packages and of all their dependencies, without compiling them.
//
//	GOARCH=arm typecheck ./...
//
// It finds the usual reasons why code does not build for another platform, such as a missing system call or a constant
// that does not fit in a 32-bit int. That takes a fraction of the time that the compiler needs.
package main

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
)

func main() {
	if err := check(os.Args[1:]...); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

// A listedPackage has the fields that the checker needs from go list.
type listedPackage struct {
	ImportPath string
	Dir        string
	GoFiles    []string
	ImportMap  map[string]string // from the path in the source to ImportPath, if they differ
	Standard   bool
}

// check returns the errors of the first package that has any.
func check(patterns ...string) error {
	architecture, err := goCommand("env", "GOARCH")
	if err != nil {
		return err
	}
	// go list prints each package after its dependencies.
	listing, err := goCommand(append([]string{"list", "-deps", "-json=ImportPath,Dir,GoFiles,ImportMap,Standard"}, patterns...)...)
	if err != nil {
		return err
	}
	c := checker{
		files:   token.NewFileSet(),
		sizes:   types.SizesFor("gc", strings.TrimSpace(architecture)),
		checked: map[string]*types.Package{"unsafe": types.Unsafe},
	}
	for decoder := json.NewDecoder(strings.NewReader(listing)); decoder.More(); {
		var listed listedPackage
		if err := decoder.Decode(&listed); err != nil {
			return err
		}
		if err := c.add(listed); err != nil {
			return err
		}
	}
	return nil
}

func goCommand(args ...string) (string, error) {
	var problems bytes.Buffer
	cmd := exec.Command("go", args...)
	cmd.Stderr = &problems
	out, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("go %s: %w\n%s", args[0], err, &problems)
	}
	return string(out), nil
}

type checker struct {
	files   *token.FileSet
	sizes   types.Sizes
	checked map[string]*types.Package // by import path
}

// add checks a package whose dependencies have been added.
func (c *checker) add(listed listedPackage) error {
	if c.checked[listed.ImportPath] != nil {
		return nil
	}
	var files []*ast.File
	for _, name := range listed.GoFiles {
		file, err := parser.ParseFile(c.files, filepath.Join(listed.Dir, name), nil, parser.SkipObjectResolution)
		if err != nil {
			return err
		}
		files = append(files, file)
	}
	var problems []error
	config := types.Config{
		Importer:         importer{c.checked, listed.ImportMap},
		Sizes:            c.sizes,
		IgnoreFuncBodies: listed.Standard, // every release of Go builds for all its platforms
		Error:            func(err error) { problems = append(problems, err) },
	}
	c.checked[listed.ImportPath], _ = config.Check(listed.ImportPath, c.files, files, nil) // problems has the error too
	return errors.Join(problems...)
}

// An importer resolves the imports of one package.
type importer struct {
	checked map[string]*types.Package
	renamed map[string]string
}

func (i importer) Import(path string) (*types.Package, error) {
	imported := i.checked[cmp.Or(i.renamed[path], path)]
	if imported == nil {
		return nil, fmt.Errorf("go list did not print %s", path)
	}
	return imported, nil
}
