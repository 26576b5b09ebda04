package conformance

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"maps"
	"math"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/getkin/kin-openapi/routers"

	"github.com/ringlimit/ringlimit/front"
	adminapi "github.com/ringlimit/ringlimit/internal/admin"
	"github.com/ringlimit/ringlimit/internal/advice/explain"
	"github.com/ringlimit/ringlimit/internal/envoy/descriptor"
	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/rulestore/rulebook"
	"github.com/ringlimit/ringlimit/internal/status"
	"github.com/ringlimit/ringlimit/internal/verdicts"
	"github.com/ringlimit/ringlimit/limit"
)

// The handlers cannot list their routes, so this test finds the paths in their source.
func TestEveryRouteIsDescribed(t *testing.T) {
	doc := loadDescription(t)
	packages := map[port][]string{
		httpPort:  {"internal/front/gate", "internal/front/httpapi"},
		adminPort: {"internal/admin", "internal/server"},
	}
	// The admin handler passes these paths to the HTTP port's handler.
	borrowed := []string{"/v1/check", "/v1/reset", "/v1/usage"}
	// The other ports do not serve these paths. They recognize callers that meant the HTTP port by them.
	recognized := []string{"/readyz", "/v1/authorize", "/v1/"}
	for on, dirs := range packages {
		var paths []string
		constants := map[string]string{}
		for _, dir := range dirs {
			paths = append(paths, pathsIn(t, filepath.Join("../..", dir), constants)...)
		}
		if on == adminPort {
			paths = slices.DeleteFunc(paths, func(path string) bool { return slices.Contains(recognized, path) })
		}
		described := operations(doc, on)
		for _, path := range paths {
			routes := described
			if slices.Contains(borrowed, path) {
				routes = operations(doc, httpPort)
			}
			if !slices.ContainsFunc(routes, func(r *routers.Route) bool { return describes(r.Path, path) }) {
				t.Errorf("the code has the path %s, which is not described for %s", path, on)
			}
		}
		// The opposite direction shows that pathsIn still finds the routes. The dashboard's paths are file names.
		for _, route := range described {
			isDashboard := route.Path == "/" || route.Path == "/{file}"
			if !isDashboard && !slices.ContainsFunc(paths, func(path string) bool { return describes(route.Path, path) }) {
				t.Errorf("%s is described for %s, but was not found in the code", route.Path, on)
			}
		}
	}
}

// describes reports whether a template describes a path in the code. For example, /v1/keys/{key} describes /v1/keys/.
func describes(template, path string) bool {
	prefix, _, _ := strings.Cut(template, "{")
	return path == template || path == prefix
}

// pathPattern matches a URL path, with or without the method that a ServeMux allows before it.
var pathPattern = regexp.MustCompile(`^(?:[A-Z]+ )?(/\S+)$`)

// pathsIn returns the constant strings of a package that look like URL paths. It adds the package's named strings to
// constants, for the packages that import it.
func pathsIn(t *testing.T, dir string, constants map[string]string) []string {
	files := parsePackage(t, dir)
	for _, file := range files {
		for node := range ast.Preorder(file) {
			spec, ok := node.(*ast.ValueSpec)
			if !ok || len(spec.Values) != 1 {
				continue
			}
			if value, ok := evaluate(spec.Values[0], constants); ok {
				constants[spec.Names[0].Name] = value
			}
		}
	}
	found := map[string]bool{}
	for _, file := range files {
		ast.Inspect(file, func(node ast.Node) bool {
			value, ok := evaluate(node, constants)
			if match := pathPattern.FindStringSubmatch(value); ok && match != nil {
				found[match[1]] = true
			}
			return !ok
		})
	}
	return slices.Sorted(maps.Keys(found))
}

func parsePackage(t *testing.T, dir string) []*ast.File {
	names, err := filepath.Glob(filepath.Join(dir, "*.go"))
	if err != nil || len(names) == 0 {
		t.Fatalf("no Go files in %s: %v", dir, err)
	}
	var files []*ast.File
	for _, name := range names {
		if strings.HasSuffix(name, "_test.go") {
			continue
		}
		file, err := parser.ParseFile(token.NewFileSet(), name, nil, parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}
		files = append(files, file)
	}
	return files
}

// evaluate returns the value of a string literal, a named string, or a sum of them.
func evaluate(node ast.Node, constants map[string]string) (string, bool) {
	switch node := node.(type) {
	case *ast.BasicLit:
		value, err := strconv.Unquote(node.Value)
		return value, err == nil
	case *ast.Ident:
		value, ok := constants[node.Name]
		return value, ok
	case *ast.SelectorExpr:
		return evaluate(node.Sel, constants)
	case *ast.BinaryExpr:
		left, leftOK := evaluate(node.X, constants)
		right, rightOK := evaluate(node.Y, constants)
		return left + right, node.Op == token.ADD && leftOK && rightOK
	}
	return "", false
}

// Some fields appear only during failures or with several regions, so real responses alone would miss them.
func TestSchemasHaveTheFieldsOfTheirGoTypes(t *testing.T) {
	doc := loadDescription(t)
	for name, value := range map[string]any{
		"AdminProblem":        adminapi.Refusal{},
		"Applied":             rulebook.Applied{},
		"Ban":                 adminapi.Ban{},
		"Unbanned":            adminapi.Unbanned{},
		"Begun":               adminapi.Begun{},
		"Restored":            adminapi.RestoreReport{},
		"Change":              status.Change{},
		"ClientBlock":         status.Block{},
		"ClientLimit":         status.ClientLimit{},
		"Lookup":              status.Lookup{},
		"Subject":             status.Subject{},
		"DenialReason":        status.Reason{},
		"CustomerOverride":    status.Override{},
		"CustomerReset":       status.ResetRequest{},
		"CustomerResetReport": status.ResetReport{},
		"ClusterProblem":      status.Problem{},
		"Counter":             status.Counter{},
		"UsageLine":           adminapi.UsageLine{},
		"Counts":              status.Counts{},
		"Departure":           status.Departure{},
		"Descriptor":          descriptor.Entry{},
		"DescriptorLimit":     descriptor.Limit{},
		"Disagreement":        status.Disagreement{},
		"ExplainRequest":      adminapi.ExplainRequest{},
		"FieldError":          adminapi.FieldError{},
		"Member":              adminapi.Member{},
		"NodeStatus":          status.Node{},
		"Partition":           adminapi.Partition{},
		"Problem":             front.Problem{},
		"Region":              rules.Region{},
		"RegionLink":          status.Link{},
		"RegionStatus":        status.Region{},
		"RuleActivity":        status.Rule{},
		"RuleExplanation":     explain.Consideration{},
		"Status":              status.Cluster{},
		"Top":                 status.Top{},
		"TopClient":           status.Client{},
	} {
		described := slices.Sorted(maps.Keys(doc.Components.Schemas[name].Value.Properties))
		inCode := jsonFields(reflect.TypeOf(value))
		if !slices.Equal(described, inCode) {
			t.Errorf("schema %s has the fields\n%v, but %T has\n%v", name, described, value, inCode)
		}
	}
}

func jsonFields(structType reflect.Type) []string {
	var names []string
	for _, field := range reflect.VisibleFields(structType) {
		name, _, _ := strings.Cut(field.Tag.Get("json"), ",")
		if name != "" && name != "-" {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}

func TestEverySourceAndReasonIsDescribed(t *testing.T) {
	doc := loadDescription(t)
	for name, text := range map[string]func(uint8) string{
		"Source": func(n uint8) string { return verdicts.Decider(limit.Source(n)) },
		"Reason": func(n uint8) string { return limit.Reason(n).String() },
	} {
		inCode := map[string]bool{}
		for n := range uint8(math.MaxUint8) {
			inCode[text(n)] = true
		}
		delete(inCode, "")
		described := map[string]bool{}
		for _, value := range doc.Components.Schemas[name].Value.Enum {
			described[fmt.Sprint(value)] = true
		}
		if !maps.Equal(described, inCode) {
			t.Errorf("schema %s has the values %v, but the code has %v", name, described, inCode)
		}
	}
}
