package defaultmux

import (
	"net/http"
	"os/exec"
	"reflect"
	"slices"
	"strings"
	"testing"

	_ "github.com/ringlimit/ringlimit"
	_ "github.com/ringlimit/ringlimit/admin"
	_ "github.com/ringlimit/ringlimit/api/ringlimit/v1"
	_ "github.com/ringlimit/ringlimit/client"
	_ "github.com/ringlimit/ringlimit/front/grpclimit"
	_ "github.com/ringlimit/ringlimit/limiter"
	_ "github.com/ringlimit/ringlimit/membership/gossip/memnet"
	_ "github.com/ringlimit/ringlimit/ringlimittest"
)

// routesOfGRPC are added by gRPC itself, unless the program is built with the tag grpcnotrace.
var routesOfGRPC = []string{"/debug/events", "/debug/requests"}

func TestPublicPackagesAddNothingToTheDefaultMux(t *testing.T) {
	const own = "GET /own/{route}"
	if !slices.Contains(patternsOf(http.DefaultServeMux), own) {
		http.Handle(own, http.NotFoundHandler())
	}
	patterns := slices.DeleteFunc(patternsOf(http.DefaultServeMux), func(p string) bool { return slices.Contains(routesOfGRPC, p) })
	if !slices.Equal(patterns, []string{own}) {
		t.Errorf("the default mux has the routes %q, want only this test's %q", patterns, own)
	}
}

// Package promlimit is the exception, because only programs that already import Prometheus's client library use it.
func TestEveryPublicPackageIsLinked(t *testing.T) {
	const module = "github.com/ringlimit/ringlimit/"
	linked := goList(t, "-deps", "-test", ".")
	for _, path := range goList(t, "-f", `{{if and .GoFiles (ne .Name "main")}}{{.ImportPath}}{{end}}`, "../../../...") {
		folders := strings.Split(strings.TrimPrefix(path, module), "/")
		isPublic := !slices.Contains(folders, "internal") && !slices.Contains([]string{"chaos", "examples"}, folders[0])
		if isPublic && path != module+"promlimit" && !slices.Contains(linked, path) {
			t.Errorf("this test must import %s", path)
		}
	}
}

func goList(t *testing.T, args ...string) []string {
	t.Helper()
	command := exec.CommandContext(t.Context(), "go", append([]string{"list"}, args...)...)
	command.Stderr = t.Output()
	output, err := command.Output()
	if err != nil {
		t.Fatal(err)
	}
	return strings.Fields(string(output))
}

// patternsOf reads the private fields of a mux, because no method lists its patterns.
func patternsOf(mux *http.ServeMux) []string {
	return patternsBelow(reflect.ValueOf(mux).Elem().FieldByName("tree"))
}

func patternsBelow(v reflect.Value) (patterns []string) {
	switch v.Kind() {
	case reflect.Pointer:
		return patternsBelow(v.Elem())
	case reflect.Struct:
		if v.Type().Name() == "pattern" {
			return []string{v.FieldByName("str").String()}
		}
		for i := range v.NumField() {
			patterns = append(patterns, patternsBelow(v.Field(i))...)
		}
	case reflect.Slice, reflect.Map:
		for _, element := range v.Seq2() {
			patterns = append(patterns, patternsBelow(element)...)
		}
	}
	return patterns
}
