package route

import (
	"cmp"
	"slices"
	"strings"
)

// Tree holds rules of type R by their path patterns. The zero Tree is empty.
//
// Each node is a Tree, and each edge is a segment. The patterns that match one request form a
// chain, each more specific than the next, because a [PatternSet] refuses all others as conflicts.
// So trying literals, then format suffixes, then wildcards, and longer subtrees before shorter
// ones, finds the most specific pattern first. Patterns that differ only in letter case share a leaf.
type Tree[R any] struct {
	ends    []leaf[R]           // patterns that end here
	subtree []leaf[R]           // patterns for everything below
	wild    *Tree[R]            // any one segment
	literal map[string]*Tree[R] // by folded segment; pathEnd after a slash at the end

	formats map[string][]leaf[R] // patterns whose next segment has a format suffix, by the folded text before it
}

// leaf holds the rules of one pattern, in the file's order.
type leaf[R any] struct {
	method    string // empty: any
	rules     []R
	spellings []spelling // one for each rule
	capitals  bool       // folding changes one of the spellings
}

// Insert adds a rule with its pattern, which must be a [PathPattern].
func (n *Tree[R]) Insert(p Pattern, r R, effect Effect) {
	for _, s := range p.segments {
		switch s.kind {
		case subtreeSegment: // the last one
			n.subtree = addRule(n.subtree, p, r, effect)
			return
		case formatSegment: // the last one
			if n.formats == nil {
				n.formats = map[string][]leaf[R]{}
			}
			name := fold(s.literal)
			n.formats[name] = addRule(n.formats[name], p, r, effect)
			return
		case wildSegment:
			n = n.wildChild()
		default:
			n = n.literalChild(fold(s.literal))
		}
	}
	n.ends = addRule(n.ends, p, r, effect)
}

func (n *Tree[R]) wildChild() *Tree[R] {
	if n.wild == nil {
		n.wild = &Tree[R]{}
	}
	return n.wild
}

func (n *Tree[R]) literalChild(segment string) *Tree[R] {
	if n.literal == nil {
		n.literal = map[string]*Tree[R]{}
	}
	c := n.literal[segment]
	if c == nil {
		c = &Tree[R]{}
		n.literal[segment] = c
	}
	return c
}

// addRule keeps the leaves in the order in which a request tries them: its own method, then
// GET for a HEAD request, then any method.
func addRule[R any](leaves []leaf[R], p Pattern, r R, effect Effect) []leaf[R] {
	i := slices.IndexFunc(leaves, func(l leaf[R]) bool { return l.method == p.method })
	if i < 0 {
		i = len(leaves)
		leaves = append(leaves, leaf[R]{method: p.method})
	}
	l := &leaves[i]
	l.rules = append(l.rules, r)
	l.spellings = append(l.spellings, spelling{p.segments, effect})
	l.capitals = l.capitals || slices.ContainsFunc(p.segments, func(s segment) bool { return fold(s.literal) != s.literal })
	slices.SortFunc(leaves, func(a, b leaf[R]) int {
		return cmp.Or(cmp.Compare(methodRank(a.method), methodRank(b.method)), cmp.Compare(a.method, b.method))
	})
	return leaves
}

func methodRank(method string) int {
	switch method {
	case "":
		return 2
	case "GET":
		return 1
	}
	return 0
}

// methodCovers reports whether the method of a pattern matches another method.
func methodCovers(pattern, method string) bool {
	return pattern == method || pattern == "" || method == "HEAD" && pattern == "GET"
}

// Match calls try with the rules of each pattern that matches an HTTP route, the most specific
// first, until try returns true. It reports whether try did. The rules of one pattern may come in
// several calls, and try then gets them all.
//
// If only /tree/ is a pattern, a request for /tree belongs to it: ServeMux redirects there,
// and other servers answer both alike.
func (n *Tree[R]) Match(rt *Route, try func([]R) bool) bool {
	path := rt.Path
	return n.tryExact(path, rt, try) || path[len(path)-1] != '/' && n.tryWithSlash(path, rt, try) || n.trySubtrees(path, rt, try)
}

// tryExact tries the patterns that match the path to its end.
func (n *Tree[R]) tryExact(path string, rt *Route, try func([]R) bool) bool {
	if path == "" {
		return tryLeaves(n.ends, rt, try)
	}
	segment, rest := rt.cutSegment(path)
	if c := lookUp(n.literal, segment, rt); c != nil && c.tryExact(rest, rt, try) {
		return true
	}
	if n.formats != nil && rest == "" && tryLeaves(lookUp(n.formats, withoutFormat(segment), rt), rt, try) {
		return true
	}
	return n.wild != nil && segment != pathEnd && n.wild.tryExact(rest, rt, try)
}

// tryWithSlash tries the patterns that match the path with a slash added at its end.
func (n *Tree[R]) tryWithSlash(path string, rt *Route, try func([]R) bool) bool {
	if path == "" {
		if c := n.literal[pathEnd]; c != nil && tryLeaves(c.ends, rt, try) {
			return true
		}
		return tryLeaves(n.subtree, rt, try)
	}
	segment, rest := rt.cutSegment(path)
	if c := lookUp(n.literal, segment, rt); c != nil && c.tryWithSlash(rest, rt, try) {
		return true
	}
	return n.wild != nil && segment != pathEnd && n.wild.tryWithSlash(rest, rt, try)
}

// trySubtrees tries the subtree patterns that contain the path, the deepest first.
func (n *Tree[R]) trySubtrees(path string, rt *Route, try func([]R) bool) bool {
	if path == "" {
		return false
	}
	segment, rest := rt.cutSegment(path)
	if c := lookUp(n.literal, segment, rt); c != nil && c.trySubtrees(rest, rt, try) {
		return true
	}
	if n.wild != nil && segment != pathEnd && n.wild.trySubtrees(rest, rt, try) {
		return true
	}
	return tryLeaves(n.subtree, rt, try)
}

func tryLeaves[R any](leaves []leaf[R], rt *Route, try func([]R) bool) bool {
	for i := range leaves {
		switch l := &leaves[i]; {
		case !methodCovers(l.method, rt.Method):
		case l.capitals || rt.capitals:
			if l.trySpellings(rt, try) {
				return true
			}
		case try(l.rules):
			return true
		}
	}
	return false
}

// cutSegment splits the first segment off the path, which starts with a slash. A slash at the end
// is a segment of its own.
func (rt *Route) cutSegment(path string) (segment, rest string) {
	if path == "/" {
		return pathEnd, ""
	}
	segment, rest = path[1:], ""
	if i := strings.IndexByte(segment, '/'); i >= 0 {
		segment, rest = segment[:i], segment[i:]
	}
	if rt.escaped {
		segment = unescape(segment)
	}
	return segment, rest
}
