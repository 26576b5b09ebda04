package route

// Group is a [PatternSet] that also takes patterns in the syntax of other gateways. Older versions
// accepted such patterns, which then matched nothing. Nodes still have to start with such files and
// agree on them, so a Group reads each pattern as it is meant, if it can.
type Group struct {
	meant    *PatternSet
	released *PatternSet // the patterns as older versions read them
	pending  []string    // not yet in released, which only a foreign pattern needs
}

// NewGroup returns a Group without patterns.
func NewGroup() *Group { return &Group{meant: NewPatternSet(), released: NewPatternSet()} }

// Add is like [PatternSet.Add], for a pattern that needs no translation.
func (g *Group) Add(text, where string) (p Pattern, problem string) {
	g.pending = append(g.pending, text)
	return g.meant.Add(text, where)
}

// Foreign says what becomes of a pattern in foreign syntax.
type Foreign struct {
	Translation *Translation
	Pattern     Pattern // what the rule matches
	Stored      string  // the text that the rule is stored and replicated with
	Effect      string  // what becomes of the rule, for a warning
}

// AddForeign adds a pattern that has a translation. Add such patterns last, so that they cannot
// conflict with valid ones.
//
// If older versions accept the pattern, its text is kept, because nodes compare bodies byte by
// byte. If they refuse it, it must not reach them, or they would drop the whole tier.
func (g *Group) AddForeign(text, where string) Foreign {
	for _, earlier := range g.pending {
		g.release(earlier)
	}
	g.pending = nil
	t := Translate(text)
	f := Foreign{Translation: t, Stored: text}
	switch {
	case g.release(text):
	case t.Exact && g.release(t.Pattern):
		f.Stored = t.Pattern
	default:
		f.Pattern, f.Effect = Pattern{Kind: Dropped}, "the rule is ignored"
		return f
	}
	if t.Exact {
		if p, conflict := g.meant.Add(t.Pattern, where); conflict == "" {
			f.Pattern, f.Effect = p, "until you change it, it is read as that pattern"
			if t.Advice() != t.Pattern {
				f.Effect = "until you change it, it is read as " + t.Pattern
			}
			return f
		}
	}
	p, conflict := g.meant.Add(f.Stored, where)
	if conflict != "" {
		f.Pattern, f.Effect = Pattern{Kind: NeverMatches, Text: f.Stored}, "until you change it, the rule limits nobody"
		return f
	}
	f.Pattern, f.Effect = p, "until you change it, it matches only a route with exactly that name"
	return f
}

// release adds a pattern as older versions do, and reports whether they accept it.
func (g *Group) release(text string) bool {
	if HasFormatSuffix(text) {
		return false
	}
	_, problem := g.released.Add(text, "")
	return problem == ""
}
