package accesslog

import "golang.org/x/text/transform"

// indentedJSON matches the start of a JSON array of objects, or of an object that spans several lines.
var indentedJSON = lazyRegexp(`^\s*(?:\[\s*\{|\{[ \t]*[\r\n])\s*"`)

// flattener puts each top-level JSON object on one line, and drops the array around the objects. It
// moves the line breaks of an object to its end, so that line numbers stay the same. Unlike a JSON
// decoder, it needs no memory for an object that is too long.
type flattener struct {
	transform.NopResetter
	column            int  // of the next byte
	indent            int  // the column of the current top-level object
	pastIndent        bool // the current input line has more than white space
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
		if c == '{' && (f.depth == 0 || !f.pastIndent && f.column == f.indent) {
			f.depth = 0 // even if the previous object was cut off
			f.indent = f.column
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
			dst[written] = c
			written++
		}
	}
	return written, read, nil
}

// keep advances over a byte, and reports whether the byte belongs in the output.
func (f *flattener) keep(c byte) bool {
	f.column++
	f.pastIndent = f.pastIndent || c > ' '
	switch {
	case c == '\n':
		f.breaks++
		f.column = 0
		f.pastIndent = false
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
	case c == '}':
		f.depth--
	case c == '"':
		f.inString = true
	default:
		return c > ' '
	}
	return true
}
