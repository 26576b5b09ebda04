package doctest

import (
	"path"
	"regexp"
	"strings"
	"testing"
)

// Readers copy the examples, and libraries such as Prometheus's client put debugging routes on the default mux.
func TestNoExampleUsesTheDefaultMux(t *testing.T) {
	defaultMux := regexp.MustCompile(`http\.DefaultServeMux|http\.Handle(Func)?\(|http\.(ListenAnd)?Serve(TLS)?\(.*, nil\)`)
	check := func(place, code string) {
		if use := defaultMux.FindString(code); use != "" {
			t.Errorf("%s: %s uses the default mux; use http.NewServeMux", place, use)
		}
	}
	for _, b := range blocksIn(t, "go") {
		check(b.place, b.text)
	}
	for _, name := range files(t, ".go") {
		base := path.Base(name)
		if strings.HasPrefix(name, "examples/") || strings.HasPrefix(base, "example") || base == "doc.go" {
			check(name, string(read(t, name)))
		}
	}
}
