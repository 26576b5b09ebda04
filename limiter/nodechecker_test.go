package limiter

import (
	"go/ast"
	"go/parser"
	"go/token"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/ringlimit/ringlimit/internal/node"
)

// The middleware finds optional methods by type assertions, so it would silently do without a method that is missing.
func TestNodeCheckerHasTheMethodsThatPoliciesLookFor(t *testing.T) {
	unused := []string{ // by the middleware; they are for the servers, or for callers of wholeChecker
		"CheckAll", "CheckExplained", "Keep", "LimitsJSON", "Renew", "Reserve", "Reset", "ResetDescriptors", "Settle", "TierJSON", "Usage",
	}
	names := interfaceMethods(t, ".", "../front", "../front/httpfront", "../front/grpclimit")
	if !slices.Contains(names, "RefundCharged") {
		t.Fatalf("the interfaces of the middleware were not found, only the methods %v", names)
	}
	for _, name := range names {
		_, nodeHas := reflect.TypeFor[*node.Node]().MethodByName(name)
		_, checkerHas := reflect.TypeFor[*nodeChecker]().MethodByName(name)
		if nodeHas && !checkerHas && !slices.Contains(unused, name) {
			t.Errorf("add %s to nodeChecker, or list it here if the middleware never calls it", name)
		}
	}
}

// interfaceMethods returns the names of the methods of all interfaces in some packages.
func interfaceMethods(t *testing.T, dirs ...string) (names []string) {
	t.Helper()
	collect := func(n ast.Node) bool {
		declared, ok := n.(*ast.InterfaceType)
		if !ok {
			return true
		}
		for _, method := range declared.Methods.List {
			for _, name := range method.Names {
				names = append(names, name.Name)
			}
		}
		return false
	}
	for _, dir := range dirs {
		paths, _ := filepath.Glob(filepath.Join(dir, "*.go")) // the pattern is valid
		for _, path := range paths {
			if strings.HasSuffix(path, "_test.go") {
				continue
			}
			file, err := parser.ParseFile(token.NewFileSet(), path, nil, parser.SkipObjectResolution)
			if err != nil {
				t.Fatal(err)
			}
			ast.Inspect(file, collect)
		}
	}
	return names
}
