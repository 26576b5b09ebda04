// Package conformance checks api/openapi.yaml against the code and against running nodes.
package conformance

import (
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/getkin/kin-openapi/openapi3"
	"github.com/getkin/kin-openapi/routers"
)

// A port is one of a node's two HTTP servers, named by its URL in the description.
type port string

const (
	httpPort  port = "http://127.0.0.1:7700"
	adminPort port = "http://127.0.0.1:7704"
)

// loadDescription reads and validates the description. The published schemas leave room for future response fields,
// but the returned schemas reject every field that they do not list.
func loadDescription(t *testing.T) *openapi3.T {
	t.Helper()
	doc, err := openapi3.NewLoader().LoadFromFile("../openapi.yaml")
	if err != nil {
		t.Fatal(err)
	}
	if err := doc.Validate(t.Context()); err != nil {
		t.Fatal(err)
	}
	for _, ref := range doc.Components.Schemas {
		schema := ref.Value
		flatten(t, schema)
		if len(schema.Properties) > 0 {
			schema.AdditionalProperties.Has = new(false)
		}
	}
	return doc
}

// flatten merges the parts of an allOf into one object. Otherwise each part would reject the fields of the others.
func flatten(t testing.TB, schema *openapi3.Schema) {
	if len(schema.AllOf) == 0 {
		return
	}
	schema.Type = &openapi3.Types{openapi3.TypeObject}
	schema.Properties = openapi3.Schemas{}
	for _, part := range schema.AllOf {
		flatten(t, part.Value)
		for name, property := range part.Value.Properties {
			if schema.Properties[name] != nil { // a value must match both definitions, but only one would be tested
				t.Errorf("two parts of the schema %q define the field %s", schema.Description, name)
			}
			schema.Properties[name] = property
		}
		schema.Required = append(schema.Required, part.Value.Required...)
	}
	schema.AllOf = nil
}

// operations returns the operations that are described for a port. Paths without parameters come first.
func operations(doc *openapi3.T, on port) []*routers.Route {
	var routes []*routers.Route
	for _, path := range doc.Paths.InMatchingOrder() {
		item := doc.Paths.Value(path)
		for method, operation := range item.Operations() {
			route := &routers.Route{Spec: doc, Path: path, PathItem: item, Method: method, Operation: operation}
			if slices.ContainsFunc(serversOf(route), func(s *openapi3.Server) bool { return port(s.URL) == on }) {
				routes = append(routes, route)
			}
		}
	}
	return routes
}

func serversOf(route *routers.Route) openapi3.Servers {
	switch {
	case route.Operation.Servers != nil:
		return *route.Operation.Servers
	case len(route.PathItem.Servers) > 0:
		return route.PathItem.Servers
	}
	return route.Spec.Servers
}

// findOperation returns the operation for a request and its path parameters, or nil. The library's routers do not
// support operations that have their own servers.
func findOperation(doc *openapi3.T, on port, r *http.Request) (*routers.Route, map[string]string) {
	for _, route := range operations(doc, on) {
		parameters, ok := matchPath(route.Path, r.URL.EscapedPath())
		if ok && accepts(route, r.Method) {
			return route, parameters
		}
	}
	return nil, nil
}

func accepts(route *routers.Route, method string) bool {
	if method == http.MethodHead {
		method = http.MethodGet
	}
	return method == route.Method || route.Operation.Extensions["x-any-method"] == true
}

// matchPath matches a path against a template, whose last segment may be a parameter.
func matchPath(template, path string) (parameters map[string]string, ok bool) {
	prefix, name, hasParameter := strings.Cut(template, "{")
	if !hasParameter {
		return nil, path == template
	}
	value, ok := strings.CutPrefix(path, prefix)
	if !ok || value == "" || strings.Contains(value, "/") {
		return nil, false
	}
	return map[string]string{strings.TrimSuffix(name, "}"): value}, true
}
