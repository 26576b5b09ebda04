package route

import (
	"slices"
	"unicode"
	"unicode/utf8"
)

// Many servers ignore the letter case of paths, and many do not. So a path has one more reading, in which it
// also matches the patterns that differ from it only in case. A Tree is keyed by folded segments, and each of
// its leaves remembers how its patterns were spelled.

// Effect says what a rule does to a request. It decides which spellings of a path the rule matches.
type Effect uint8

const (
	// Limits is for a rule that matches in any case, unless the path has an equal pattern in its own spelling.
	Limits Effect = iota
	// Lifts is for a rule that removes a limit. It matches only as written.
	Lifts
	// Observes is like Limits, but the rule does not keep other spellings of its pattern from matching.
	Observes
)

// spelling is the pattern of one rule in a leaf, as written.
type spelling struct {
	segments []segment
	effect   Effect
}

// matches reports whether the path, which matches the pattern in some letter case, also matches it as written.
func (s spelling) matches(rt *Route) bool {
	path := rt.Path
	for _, want := range s.segments {
		if path == "" { // only a slash at the end is missing
			break
		}
		var got string
		got, path = rt.cutSegment(path)
		if want.kind == formatSegment {
			got = withoutFormat(got)
		}
		if want.literal != "" && want.literal != got {
			return false
		}
	}
	return true
}

// trySpellings tries the rules of a leaf when the path or one of the patterns has capitals. The rules are
// equally specific, so it tries them all, even after try has returned true.
func (l *leaf[R]) trySpellings(rt *Route, try func([]R) bool) (done bool) {
	hasOwnRule := slices.ContainsFunc(l.spellings, func(s spelling) bool { return s.effect != Observes && s.matches(rt) })
	for i, s := range l.spellings {
		if !s.matches(rt) {
			if hasOwnRule || s.effect == Lifts {
				continue
			}
			if !rt.AnyCase {
				rt.caseMatters = true
				continue
			}
		}
		if try(l.rules[i : i+1]) {
			done = true
		}
	}
	return done
}

// lookUp returns the entry for a segment of the route's path, in a map with folded keys.
func lookUp[V any](m map[string]V, segment string, rt *Route) V {
	if rt.capitals {
		return lookUpFolded(m, segment)
	}
	return m[segment]
}

func lookUpFolded[V any](m map[string]V, segment string) (found V) {
	if len(m) == 0 {
		return found
	}
	var room [128]byte // enough for most segments
	return m[string(appendFolded(room[:0], segment))]
}

// fold returns the same text for all texts that differ only in letter case.
func fold(text string) string {
	if !mayHaveCapitals(text) {
		return text
	}
	return string(appendFolded(nil, text))
}

func appendFolded(dst []byte, text string) []byte {
	for _, r := range text {
		dst = utf8.AppendRune(dst, unicode.ToLower(unicode.ToUpper(r))) // some servers compare capitals, where ſ is S
	}
	return dst
}

// mayHaveCapitals reports false only for a text that folding leaves as it is.
func mayHaveCapitals(text string) bool {
	for i := range len(text) {
		if c := text[i]; 'A' <= c && c <= 'Z' || c >= utf8.RuneSelf {
			return true
		}
	}
	return false
}
