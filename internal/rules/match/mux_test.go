package match_test

import (
	"fmt"
	"net/http"
	"net/url"
	"path"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/ringlimit/ringlimit/internal/rules/route"
	"github.com/ringlimit/ringlimit/limit"
)

// The model for matching is a real http.ServeMux. Rule i has pattern i. All rules have one
// dimension, so that only the one with the most specific pattern applies.

func drawPattern(t *rapid.T) string {
	method := rapid.SampledFrom([]string{"", "GET ", "HEAD ", "POST "}).Draw(t, "method")
	segment := rapid.SampledFrom([]string{"a", "b", "{x}", "{y}", "a%2Fb", "%61", "ü", "a+b", "%2F"})
	path := strings.Join(rapid.SliceOfN(segment, 0, 3).Draw(t, "segments"), "/")
	end := rapid.SampledFrom([]string{"", "/", "/{$}", "/{rest...}"}).Draw(t, "end")
	if path == "" && end == "" {
		end = "/"
	}
	if path != "" {
		path = "/" + path
	}
	return method + path + end
}

func drawPath(t *rapid.T) string {
	segment := rapid.SampledFrom([]string{"a", "b", "c", "a", "b", "", ".", "..", "a%2fb", "%61", "%2e%2e", "%2F", "ü", "%C3%BC", `a"`, "a+b", "a b", "a;b", "%25", ".a", "%"})
	path := "/" + strings.Join(rapid.SliceOfN(segment, 0, 4).Draw(t, "path"), "/")
	return path + rapid.SampledFrom([]string{"", "", "/", "?q=/a/b", "?", "#/.."}).Draw(t, "rest")
}

func newMux(patterns []string) *http.ServeMux {
	mux := http.NewServeMux()
	for _, p := range patterns {
		mux.Handle(p, http.NotFoundHandler())
	}
	return mux
}

// accepts adds a pattern to a ServeMux, which refuses it by a panic.
func accepts(mux *http.ServeMux, pattern string) (ok bool) {
	defer func() { ok = recover() == nil }()
	mux.Handle(pattern, http.NotFoundHandler())
	return true
}

// cleanPath cleans a path as a ServeMux does.
func cleanPath(p string) string {
	if clean := path.Clean(p); clean == "/" || !strings.HasSuffix(p, "/") {
		return clean
	}
	return path.Clean(p) + "/"
}

func TestMatchFollowsServeMux(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		// The patterns that ServeMux accepts one after the other without a conflict.
		checked := http.NewServeMux()
		var patterns []string
		for range rapid.IntRange(1, 12).Draw(t, "patterns") {
			p := drawPattern(t)
			if accepts(checked, p) {
				patterns = append(patterns, p)
			}
		}
		if len(patterns) == 0 {
			t.Skip("no pattern is valid")
		}
		var fields []string
		for _, p := range patterns {
			fields = append(fields, fmt.Sprintf("route_pattern: %q", p))
		}
		s, err := Parse("rules.yaml", []byte(tierOf(fields...)))
		if err != nil {
			t.Fatalf("ServeMux takes %q, Parse does not: %v", patterns, err)
		}
		mux := newMux(patterns)
		for range 8 {
			checkRequest(t, s, mux, patterns)
		}
	})
}

func checkRequest(t *rapid.T, s *Set, mux *http.ServeMux, patterns []string) {
	method := rapid.SampledFrom([]string{"GET", "HEAD", "POST", "PUT"}).Draw(t, "request")
	path := drawPath(t)
	u, err := url.ParseRequestURI(path)
	if err != nil {
		return // not a request that a server could receive
	}
	_, want := mux.Handler(&http.Request{Method: method, Host: "example.com", URL: u})
	var got []string
	for _, w := range matchAll(t, s, limit.Request{Key: "k", Route: method + " " + path}) {
		var i int
		fmt.Sscanf(w.Rule.Name, "r%d", &i)
		got = append(got, patterns[i])
	}
	var read route.Route
	read.Parse(method+" "+path, false)
	alike := !slices.ContainsFunc(read.OtherPaths, func(p string) bool { return p != read.Path })
	if want != "" && (len(got) == 0 || got[0] != want) || alike && len(got) > min(len(want), 1) {
		t.Fatalf("%s %s matches %q, in a ServeMux of %q it is %q", method, path, got, patterns, want)
	}
}

// Parse refuses the patterns that a ServeMux refuses, except for duplicates.
func TestConflictsFollowServeMux(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		patterns := []string{drawPattern(t), drawPattern(t)}
		mux := http.NewServeMux()
		refused := slices.ContainsFunc(slices.Compact(slices.Clone(patterns)), func(p string) bool { return !accepts(mux, p) })
		_, err := Parse("rules.yaml", []byte(tierOf(fmt.Sprintf("route_pattern: %q", patterns[0]), fmt.Sprintf("route_pattern: %q", patterns[1]))))
		if (err != nil) != refused {
			t.Fatalf("ServeMux refuses %q: %t; Parse: %v", patterns, refused, err)
		}
	})
}

// Paths that ServeMux treats as equal, and whose segments decode to the same, share a counter of
// `by: [route]`. Other paths do not, if all servers read them alike.
func TestOneSpellingOneCounter(t *testing.T) {
	s := parse(t, tierOf("by: [route]"))
	meaning := func(path string) (string, bool) {
		u, err := url.ParseRequestURI(path)
		if err != nil {
			return "", false
		}
		var segments []string
		for seg := range strings.SplitSeq(cleanPath(u.EscapedPath()), "/") {
			segments = append(segments, fmt.Sprintf("%q", unescape(seg)))
		}
		return strings.Join(segments, "/"), true
	}
	rapid.Check(t, func(t *rapid.T) {
		a, b := drawPath(t), drawPath(t)
		ma, ok1 := meaning(a)
		mb, ok2 := meaning(b)
		if !ok1 || !ok2 {
			t.Skip("not the path of a request")
		}
		ca := match(t, s, limit.Request{Route: "GET " + a}).Counter
		cb := match(t, s, limit.Request{Route: "GET " + b}).Counter
		var ra, rb route.Route
		ra.Parse(a, false)
		rb.Parse(b, false)
		climbs := ra.CounterPath == route.AmbiguousPath || rb.CounterPath == route.AmbiguousPath
		if ma == mb && !climbs && string(ca) != string(cb) || ma != mb && len(ra.OtherPaths)+len(rb.OtherPaths) == 0 && string(ca) == string(cb) {
			t.Fatalf("%s and %s mean %s and %s; their counters are %q and %q", a, b, ma, mb, ca, cb)
		}
	})
}
