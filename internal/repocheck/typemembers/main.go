// Command typemembers prints what a program can rely on in some types of a package: their exported fields, methods and
// constants, one on each line.
//
//	typemembers ./rules EntityName EntityKind
//
// It follows aliases, which apidiff does not do across packages. The api step of the checks uses it for types that have
// moved to another package: every line that it prints for the last release must still be printed for the change.
package main

import (
	"errors"
	"fmt"
	"go/importer"
	"go/token"
	"go/types"
	"io"
	"os"
	"os/exec"
	"strings"
)

func main() {
	if err := run(os.Args[1:]); err != nil {
		fmt.Fprintln(os.Stderr, "typemembers:", err)
		os.Exit(1)
	}
}

func run(args []string) error {
	if len(args) < 2 {
		return errors.New("expected a package and the names of its types")
	}
	pkg, err := load(args[0])
	if err != nil {
		return err
	}
	for _, name := range args[1:] {
		lines, err := members(pkg, name)
		if err != nil {
			return err
		}
		fmt.Println(strings.Join(lines, "\n"))
	}
	return nil
}

// load compiles a package and reads its types.
func load(pattern string) (*types.Package, error) {
	list := exec.Command("go", "list", "-export", "-f", "{{.ImportPath}} {{.Export}}", pattern)
	list.Stderr = os.Stderr
	output, err := list.Output()
	if err != nil {
		return nil, fmt.Errorf("go list %s: %w", pattern, err)
	}
	path, exportFile, _ := strings.Cut(strings.TrimSpace(string(output)), " ")
	open := func(string) (io.ReadCloser, error) { return os.Open(exportFile) }
	return importer.ForCompiler(token.NewFileSet(), "gc", open).Import(path)
}

// members describes the type with this name. Each line starts with the qualified name.
func members(pkg *types.Package, name string) ([]string, error) {
	object, ok := pkg.Scope().Lookup(name).(*types.TypeName)
	if !ok {
		return nil, fmt.Errorf("%s has no type %s", pkg.Path(), name)
	}
	t := types.Unalias(object.Type())
	lines := structure(t)
	if types.Comparable(t) {
		lines = append(lines, "comparable")
	}
	lines = append(lines, methods("method", t)...)
	lines = append(lines, methods("pointer method", types.NewPointer(t))...)
	lines = append(lines, constants(pkg, t)...)
	for i, line := range lines {
		lines[i] = fmt.Sprintf("%s.%s: %s", pkg.Name(), name, line)
	}
	return lines, nil
}

// structure describes the exported fields of a struct, or the underlying type of any other type.
func structure(t types.Type) []string {
	s, ok := t.Underlying().(*types.Struct)
	if !ok {
		return []string{"underlying type " + t.Underlying().String()}
	}
	lines := []string{"struct"}
	for field := range s.Fields() {
		switch {
		case !field.Exported():
		case field.Embedded():
			lines = append(lines, fmt.Sprintf("embedded field %s %s", field.Name(), field.Type()))
		default:
			lines = append(lines, fmt.Sprintf("field %s %s", field.Name(), field.Type()))
		}
	}
	return lines
}

// methods describes the exported methods in the method set of t.
func methods(label string, t types.Type) (lines []string) {
	for selection := range types.NewMethodSet(t).Methods() {
		method := selection.Obj()
		if !method.Exported() {
			continue
		}
		signature := method.Type().(*types.Signature)
		params, results := withoutNames(signature.Params()), withoutNames(signature.Results())
		unnamed := types.NewSignatureType(nil, nil, nil, params, results, signature.Variadic())
		lines = append(lines, fmt.Sprintf("%s %s %s", label, method.Name(), unnamed))
	}
	return lines
}

// withoutNames removes the names of parameters, because renaming a parameter breaks no program.
func withoutNames(tuple *types.Tuple) *types.Tuple {
	var unnamed []*types.Var
	for v := range tuple.Variables() {
		unnamed = append(unnamed, types.NewParam(token.NoPos, nil, "", v.Type()))
	}
	return types.NewTuple(unnamed...)
}

// constants describes the exported constants of pkg that have the type t.
func constants(pkg *types.Package, t types.Type) (lines []string) {
	for _, name := range pkg.Scope().Names() {
		c, ok := pkg.Scope().Lookup(name).(*types.Const)
		if ok && c.Exported() && types.Identical(c.Type(), t) {
			lines = append(lines, fmt.Sprintf("constant %s = %s", name, c.Val().ExactString()))
		}
	}
	return lines
}
