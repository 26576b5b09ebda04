package route

import (
	"regexp"
	"slices"
	"strings"
	"testing"
)

// The laws of matching, which compare whole rule sets with a ServeMux and with other servers, are
// tested in package rules.

func TestParse(t *testing.T) {
	var rt Route // reused, so that leftovers show
	for _, tt := range []struct {
		text, method, path, counterPath string
		others                          []string
	}{
		{"GET /a/", "GET", "/a/", "/a", []string{"/a"}},
		{"charge.create", "", "charge.create", "charge.create", nil},
		{"post http://host/a?q=1 HTTP/1.1", "POST", "/a", "/a", nil},
		{"/a%2Fb", "", "/a%2Fb", "/a/b", []string{"/a/b"}},
		{"GET a/./%62", "GET", "/a/b", "/a/b", nil},
		{"/a/b//..", "", "/a", AmbiguousPath, []string{"/a/", "/a/b/", "/a/b"}},
	} {
		rt.Parse(tt.text, false)
		if rt.Method != tt.method || rt.Path != tt.path || rt.CounterPath != tt.counterPath || !slices.Equal(rt.OtherPaths, tt.others) {
			t.Errorf("%s is %+v, want %+v", tt.text, rt, tt)
		}
	}
	rt.Forget()
	if rt.Path != "" || slices.Max(rt.OtherPaths[:cap(rt.OtherPaths)]) != "" {
		t.Errorf("after Forget, the route is %+v", rt)
	}
}

func treeOf(t *testing.T, patterns []string) *Tree[string] {
	set, tree := NewPatternSet(), new(Tree[string])
	for _, text := range patterns {
		p, problem := set.Add(text, "")
		if problem != "" {
			t.Fatal(problem)
		}
		tree.Insert(p, text, Limits)
	}
	return tree
}

func matching(tree *Tree[string], text string) (found []string) {
	var rt Route
	rt.Parse(text, false)
	tree.Match(&rt, func(patterns []string) bool {
		found = append(found, patterns...)
		return false
	})
	return found
}

var mostSpecificFirst = []string{"HEAD /a/b", "GET /a/b", "/a/b", "/a/b{.format}", "/a/{x}", "/a/", "/"}

func TestTreeFindsTheMostSpecificFirst(t *testing.T) {
	tree := treeOf(t, slices.Sorted(slices.Values(mostSpecificFirst)))
	for skipped, text := range []string{"HEAD /a/b", "GET /a/b", "PUT /a/b", "GET /a/b.json", "GET /a/c", "GET /a", "GET /b"} {
		if got, want := matching(tree, text), mostSpecificFirst[skipped:]; !slices.Equal(got, want) {
			t.Errorf("%s matches %q, want %q", text, got, want)
		}
	}
}

func TestEveryPatternWinsOnASample(t *testing.T) {
	tree := treeOf(t, mostSpecificFirst)
	won := map[string]bool{}
	for _, sample := range Samples(mostSpecificFirst)[1:] {
		won[matching(tree, sample)[0]] = true
	}
	if len(won) != len(mostSpecificFirst) {
		t.Errorf("only these patterns win: %v", won)
	}
}

func TestGroup(t *testing.T) {
	for _, tt := range []struct {
		valid, foreign, stored, readAs string
		kind                           Kind
	}{
		{"/b", "/a/:id", "/a/:id", "/a/{id}", PathPattern},
		{"/b", "^/a$", "/a", "/a", PathPattern},
		{"/a/{x}", "/*/b", "/*/b", "/*/b", PathPattern},
		{"/b", "/a/{id:[0-9]+}", "/a/{id:[0-9]+}", "", Dropped},
		{"/b", "/:id/a{.format}", "/:id/a{.format}", "", Dropped},
		{"/b", "/a/{.format}", "/a/{_format}", "/a/{_format}", PathPattern},
		{"/b", "/a.*", "/a.*", "/a.*", PathPattern},
		{"/a/{x}", "^/{y}/b$", "^/{y}/b$", "", Dropped},
	} {
		g := NewGroup()
		g.Add(tt.valid, "")
		if f := g.AddForeign(tt.foreign, ""); f.Stored != tt.stored || f.Pattern.Text != tt.readAs || f.Pattern.Kind != tt.kind {
			t.Errorf("%s beside %s becomes %+v", tt.foreign, tt.valid, f)
		}
	}
}

func TestSegmentsWithoutSyntaxMatchNoExpression(t *testing.T) {
	expressions := []*regexp.Regexp{ownSegment, anyRest, anySegment, someSegment, anySuffix, unclear}
	characters := strings.Split(`a1._-~^$=,/)]}>{[(<:*+?#|\`, "")
	for _, s := range combinations(characters, append(characters, ""), append(characters, "")) {
		matches := func(e *regexp.Regexp) bool { return e.MatchString(s) }
		if !strings.ContainsAny(s, segmentSyntax) && slices.ContainsFunc(expressions, matches) {
			t.Errorf("%q would not be translated", s)
		}
	}
}
