package route

import (
	"math/bits"
	"slices"
	"strings"
)

// quirks is a set of the ways in which common servers differ when they parse a path. Requests may
// pass several servers, such as a gateway and an application, so all combinations occur.
// All but net/http agree that %2e is a dot, as in /../.
type quirks uint8

const (
	// decodeFirst: decode before splitting, so that %2F separates segments like /, and %5C
	// and %3B count as \ and ; (nginx, WSGI, PHP).
	decodeFirst quirks = 1 << iota
	// backslashSeparates: \ separates segments (IIS, and servers that parse paths like browsers).
	backslashSeparates
	// cutParameters: cut off what follows ; in a segment (Tomcat, Jetty).
	cutParameters
	// keepEmptySegments: // encloses an empty segment, which the dots in /a//.. remove (Envoy,
	// Node.js). For others // is one slash, and the dots remove a.
	keepEmptySegments

	allQuirks = decodeFirst | backslashSeparates | cutParameters | keepEmptySegments
)

// maxReadingBytes bounds the bytes that are processed for all readings of one path; each quirk
// that matters to a path may multiply them by four. It is enough for any path that
// applications use, and keeps a strange one from taking more than a millisecond.
const maxReadingBytes = 32 << 10

// AmbiguousPath is the path in the counter names of all paths that lead to different places on
// different servers. If one of the readings were counted, clients could choose the counter.
const AmbiguousPath = "/.."

// otherReadings appends to paths what common servers other than net/http may read in the written
// path, each in its canonical spelling. So a request has the limits of whatever is served
// in the end. counterPath stands for all readings in counter names: otherwise each would have a
// counter of its own. ambiguous means that there are too many readings to search them all.
func otherReadings(written string, paths []string) (counterPath string, all []string, ambiguous bool) {
	path, _, fragment := strings.Cut(written, "#") // net/http takes the fragment for a part of the path
	if differing := bits.OnesCount8(uint8(quirksOf(path))); differing > 1 && len(path)<<(2*differing) > maxReadingBytes {
		return AmbiguousPath, append(paths, AmbiguousPath), true
	}
	from := len(paths)
	paths = readTwice(paths, path)
	for i, p := range paths[from:] {
		if next := forwardedDecoded(p); next != p || quirksOf(p) != 0 {
			p = (allQuirks &^ keepEmptySegments).normalize(next)
		}
		if p = trimPathEnd(p); i > 0 && p != counterPath {
			p = AmbiguousPath
		}
		counterPath = p
	}
	if fragment {
		counterPath, paths = AmbiguousPath, readTwice(paths, written)
	}
	if rest, ok := afterHost(path); ok {
		paths = readTwice(paths, rest)
	}
	for _, p := range paths[from:] {
		paths = addPath(paths, trimPathEnd(p))
	}
	return counterPath, paths, false
}

// trimPathEnd cuts off slashes and white space at the end: a regular expression that ends in $
// also matches before a line end.
func trimPathEnd(path string) string {
	return "/" + strings.TrimRight(path[1:], "/ \t\r\n")
}

// readTwice appends the readings of a path, and the readings of each: a gateway may pass
// on what it has read, and the application reads it once more.
func readTwice(paths []string, path string) []string {
	from := len(paths)
	paths = readWithQuirks(paths, path)
	for _, p := range paths[from:] {
		if quirksOf(p) != 0 {
			paths = readWithQuirks(paths, p)
		}
		if next := forwardedDecoded(p); next != p {
			paths = readWithQuirks(paths, next)
		}
	}
	return paths
}

// forwardedDecoded returns what a gateway sends on if it does not encode again what it has decoded,
// like nginx with $uri. The next server decodes once more, and ? or # ends the path.
func forwardedDecoded(path string) string {
	if i := strings.IndexAny(path, "?#"); i >= 0 {
		path = path[:i]
	}
	return strings.ReplaceAll(path, "%25", "%")
}

// readWithQuirks appends the reading of each combination of the quirks that matter to the path.
func readWithQuirks(paths []string, path string) []string {
	differing := quirksOf(path)
	for combination := range allQuirks + 1 {
		if combination&^differing == 0 {
			paths = addPath(paths, combination.normalize(path))
		}
	}
	return paths
}

func addPath(paths []string, path string) []string {
	if slices.Contains(paths, path) {
		return paths
	}
	return append(paths, path)
}

// quirksOf returns the quirks that matter to the path. For most paths there are none.
func quirksOf(path string) (found quirks) {
	for i := 0; i < len(path); i++ {
		c, next := decodeByte(path, i)
		if next > i+1 && strings.IndexByte(`/\;`, c) >= 0 {
			found |= decodeFirst
		}
		switch c {
		case '\\':
			found |= backslashSeparates
		case ';':
			found |= cutParameters
		case '.':
			if c, _ := decodeByte(path, next); c == '.' {
				found |= keepEmptySegments
			}
		}
		i = next - 1
	}
	return found
}

// decodeByte returns the byte at i, percent-decoded if it is a valid encoding, and the index of
// the next one. After the end it returns 0.
func decodeByte(path string, i int) (c byte, next int) {
	switch {
	case i >= len(path):
		return 0, i
	case path[i] == '%' && i+2 < len(path) && isHex(path[i+1]) && isHex(path[i+2]):
		return digit(path[i+1])<<4 | digit(path[i+2]), i + 3
	}
	return path[i], i + 1
}

func isHex(c byte) bool { return '0' <= c && c <= '9' || 'a' <= c|0x20 && c|0x20 <= 'f' }

func digit(c byte) byte {
	if c <= '9' {
		return c - '0'
	}
	return c | 0x20 - 'a' + 10
}

// afterHost cuts off what stands between two slashes and the next one. Servers that parse a
// path like a link, as with new URL(path, base), take it for a host.
func afterHost(path string) (rest string, ok bool) {
	const slashes = `/\`
	if len(path) < 2 || strings.IndexByte(slashes, path[1]) < 0 {
		return "", false
	}
	host := strings.TrimLeft(path, slashes)
	if i := strings.IndexAny(host, slashes); i >= 0 {
		return host[i:], true
	}
	return "/", true
}

// normalize returns the path as a server with these quirks reads it, in its canonical spelling.
func (q quirks) normalize(path string) string {
	var room [32]int // enough for most paths
	segments := segmentStack{text: append(make([]byte, 0, len(path)+1), '/'), starts: room[:0],
		keepEmpty: q&keepEmptySegments != 0}
	cut := false // skipping a parameter
	for i := 1; i < len(path); {
		c, next := decodeByte(path, i)
		separates := next == i+1 || q&decodeFirst != 0 // a decoded byte may be part of a segment
		i = next
		switch {
		case separates && (c == '/' || c == '\\' && q&backslashSeparates != 0):
			segments.end()
			cut = false
		case separates && c == ';' && q&cutParameters != 0:
			cut = true
		case !cut:
			segments.write(c)
		}
	}
	return segments.path()
}

// segmentStack holds the segments of a path that is being read. /../ removes the last one.
type segmentStack struct {
	text          []byte // all segments, each after its slash
	starts        []int  // offsets of the finished segments
	last          int    // offset of the last segment, which is being written
	endsWithSlash bool   // the path ends with a slash so far
	keepEmpty     bool   // // encloses an empty segment
}

// write adds a byte to the last segment.
func (s *segmentStack) write(c byte) {
	switch c {
	case '%':
		s.text = append(s.text, "%25"...)
	case '/':
		s.text = append(s.text, "%2F"...)
	default:
		s.text = append(s.text, c)
	}
}

// end finishes the last segment and begins another one.
func (s *segmentStack) end() {
	s.endsWithSlash = true
	switch string(s.text[s.last+1:]) {
	case "..":
		if n := len(s.starts); n > 0 {
			s.last, s.starts = s.starts[n-1], s.starts[:n-1]
		}
	case ".":
	case "":
		if s.keepEmpty {
			s.starts = append(s.starts, s.last) // a segment of length 0
		}
	default:
		s.starts = append(s.starts, s.last)
		s.last, s.endsWithSlash = len(s.text), false
	}
	s.text = append(s.text[:s.last], '/')
}

// path finishes the last segment and returns the whole path.
func (s *segmentStack) path() string {
	if s.end(); !s.endsWithSlash && s.last > 0 {
		return string(s.text[:s.last])
	}
	return string(s.text)
}
