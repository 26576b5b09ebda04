package replicated

import (
	"fmt"
	"strings"
	"unicode/utf8"
)

// Bounds on the entries of a map and of its file.
const (
	MaxBody    = 16 << 20  // bytes in one body
	MaxEntries = 4_000_000 // including tombstones
	MaxBytes   = 256 << 20 // in all keys and packed bodies
	MaxNode    = 128       // bytes in the Node of a version
	MaxCount   = 1 << 62   // far above what writes reach
	maxName    = 512
	maxKind    = 32
)

// Check says what no store would have written. Entries of others are checked
// before they are merged.
func (e Entry[F]) Check() error {
	if err := (Stamp[F]{Name: e.Name, Version: e.Version}).Check(); err != nil {
		return err
	}
	if len(e.Body) > MaxBody {
		return fmt.Errorf("%v: its body has %d bytes; at most %d are allowed", e.Name, len(e.Body), MaxBody)
	}
	if !utf8.Valid(e.Body) || e.Body != nil && len(e.Body) == 0 {
		return fmt.Errorf("%v: its body is not JSON", e.Name)
	}
	return nil
}

// Check says what no store would have written. A kind that this version does not
// know is right: the entry is for a later version, and passed on.
func (s Stamp[F]) Check() error {
	kind, name, node := string(s.Name.Kind), s.Name.Name, s.Version.Node
	switch {
	case !isWord(kind):
		return fmt.Errorf("kind %q: want 1 to %d letters a to z", kind[:min(len(kind), maxKind)], maxKind)
	case name == "" || len(name) > maxName || !utf8.ValidString(name):
		return fmt.Errorf("name: %d bytes; want 1 to %d bytes of UTF-8", len(name), maxName)
	case node == "" || len(node) > MaxNode || !utf8.ValidString(node):
		return fmt.Errorf("%v: node: %d bytes; want 1 to %d bytes of UTF-8", s.Name, len(node), MaxNode)
	case s.Version.Count > MaxCount:
		return fmt.Errorf("%v: count %d is above %d", s.Name, s.Version.Count, uint64(MaxCount))
	}
	return nil
}

func isWord(s string) bool {
	return s != "" && len(s) <= maxKind && !strings.ContainsFunc(s, func(c rune) bool { return c < 'a' || c > 'z' })
}
