package accesslog

import "golang.org/x/text/transform"

// indentedJSON matches the start of a JSON array of objects, or of an object that spans several lines.
var indentedJSON = lazyRegexp(`^\s*(?:\[\s*\{|\{[ \t]*[\r\n])\s*"`)

// flattener puts each top-level JSON object on one line, and drops the array around the objects. It
// moves the line breaks of an object to its end, so that line numbers stay the same. Unlike a JSON
// decoder, it needs no memory for an object that is too long.
type flattener struct {
	transform.NopResetter
	previous          byte // the latest byte of the output
	arrays            int  // open arrays inside the current object
	depth             int
	inString, escaped bool
	breaks            int  // line breaks that have yet to be written
	lineUsed          bool // the current output line already has an object
}

// Transform implements transform.Transformer.
func (f *flattener) Transform(dst, src []byte, _ bool) (written, read int, err error) {
	for read < len(src) {
		if written == len(dst) {
			return written, read, transform.ErrShortDst
		}
		c := src[read]
		if c == '{' && !f.inString && !f.expectsValue() { // the previous object has ended, or was cut off
			f.depth, f.arrays = 0, 0
		}
		if f.depth == 0 && (f.breaks > 0 || f.lineUsed && c == '{') {
			dst[written] = '\n'
			written++
			f.breaks = max(f.breaks-1, 0)
			f.lineUsed = false
			continue
		}
		read++
		if f.keep(c) {
			f.previous = c
			dst[written] = c
			written++
		}
	}
	return written, read, nil
}

// keep advances over a byte, and reports whether the byte belongs in the output.
func (f *flattener) keep(c byte) bool {
	switch {
	case c == '\n':
		f.breaks++
		f.inString = false
		return false
	case f.escaped:
		f.escaped = false
	case f.inString:
		f.escaped = c == '\\'
		f.inString = c != '"'
	case c == '{':
		f.depth++
		f.lineUsed = true
	case f.depth == 0:
		return c != '[' && c != ']' && c != ',' && c != '\t'
	case c == '[':
		f.arrays++
	case c == ']':
		f.arrays--
	case c == '}':
		f.depth--
	case c == '"':
		f.inString = true
	default:
		return c > ' '
	}
	return true
}

func (f *flattener) expectsValue() bool {
	return f.previous == ':' || f.previous == '[' || f.previous == ',' && f.arrays > 0
}
