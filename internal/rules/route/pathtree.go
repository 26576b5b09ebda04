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
// ones, finds the most specific pattern first.
type Tree[R any] struct {
	ends    []leaf[R]           // patterns that end here
	subtree []leaf[R]           // patterns for everything below
	wild    *Tree[R]            // any one segment
	literal map[string]*Tree[R] // by segment; pathEnd after a slash at the end

	formats map[string][]leaf[R] // patterns whose next segment has a format suffix, by the text before it
}

// leaf holds the rules of one pattern, in the file's order.
type leaf[R any] struct {
	method string // empty: any
	rules  []R
}

// Insert adds a rule with its pattern, which must be a [PathPattern].
func (n *Tree[R]) Insert(p Pattern, r R) {
	for _, s := range p.segments {
		switch s.kind {
		case subtreeSegment: // the last one
			n.subtree = addRule(n.subtree, p.method, r)
			return
		case formatSegment: // the last one
			if n.formats == nil {
				n.formats = map[string][]leaf[R]{}
			}
			n.formats[s.literal] = addRule(n.formats[s.literal], p.method, r)
			return
		case wildSegment:
			n = n.wildChild()
		default:
			n = n.literalChild(s.literal)
		}
	}
	n.ends = addRule(n.ends, p.method, r)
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
func addRule[R any](leaves []leaf[R], method string, r R) []leaf[R] {
	for i := range leaves {
		if leaves[i].method == method {
			leaves[i].rules = append(leaves[i].rules, r)
			return leaves
		}
	}
	leaves = append(leaves, leaf[R]{method, []R{r}})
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
// first, until try returns true. It reports whether try did.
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
	if c := n.literal[segment]; c != nil && c.tryExact(rest, rt, try) {
		return true
	}
	if n.formats != nil && rest == "" && tryLeaves(n.formats[withoutFormat(segment)], rt, try) {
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
	if c := n.literal[segment]; c != nil && c.tryWithSlash(rest, rt, try) {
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
	if c := n.literal[segment]; c != nil && c.trySubtrees(rest, rt, try) {
		return true
	}
	if n.wild != nil && segment != pathEnd && n.wild.trySubtrees(rest, rt, try) {
		return true
	}
	return tryLeaves(n.subtree, rt, try)
}

func tryLeaves[R any](leaves []leaf[R], rt *Route, try func([]R) bool) bool {
	for i := range leaves {
		if l := &leaves[i]; methodCovers(l.method, rt.Method) && try(l.rules) {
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
