package accesslog

import (
	"bytes"
	"io"
	"math"
	"slices"
	"strings"
	"time"
)

// A chunk is some consecutive lines of a file.
type chunk struct {
	text   string
	long   bool          // a line that is too long comes before them
	broken error         // the error that ended the file after them
	parsed chan struct{} // closed when the result is ready
	result
}

// result is what a parser has found in a chunk.
type result struct {
	before, after    state
	summary          Summary
	lines            int64  // including empty lines
	first, last      int64  // the timestamps of the first and the last request
	earliest, latest int64  // of the times at which the requests started
	format           format // of the last request
	seen             []bool // by role, whether a line has a value
	entries          []entry
	records          []byte
}

// An entry is one line that was read as a request.
type entry struct {
	time    int64
	end     int // of its record
	repeats int64
}

const chunkBytes = 1 << 20

// split cuts a text into chunks of whole lines.
func split(text io.Reader, each func(*chunk) error) error {
	buffer, kept, long := make([]byte, chunkBytes), 0, false
	for {
		n, err := io.ReadAtLeast(text, buffer[kept:], 1)
		kept += n
		if err == nil && kept < len(buffer) {
			continue
		}
		replaceLoneCRs(buffer[:kept])
		c, from, end := &chunk{parsed: make(chan struct{})}, 0, kept
		if err == nil {
			end = bytes.LastIndexByte(buffer, '\n') + 1
		} else if err != io.EOF {
			c.broken = err
		}
		if end == 0 && err == nil {
			long = long || buffer[0] != 0
			kept = copy(buffer, withoutHole(buffer))
			continue
		}
		c.long = long
		long = false
		if c.long {
			from = bytes.IndexByte(append(buffer[:end:end], '\n'), '\n')
		}
		c.text = string(buffer[from:end])
		kept = copy(buffer, buffer[end:kept])
		if stop := each(c); stop != nil || err != nil {
			return stop
		}
	}
}

// withoutHole returns what is to be kept of a buffer that has no end of a line. A file that was truncated under a
// server that goes on writing begins with zeros.
func withoutHole(buffer []byte) []byte {
	if buffer[0] != 0 {
		return nil
	}
	return bytes.TrimLeft(buffer, "\x00")
}

// replaceLoneCRs ends lines with LF instead of a lone CR. It leaves the last byte alone, because an LF may follow.
func replaceLoneCRs(text []byte) {
	for {
		at := bytes.IndexByte(text, '\r')
		if at < 0 || at == len(text)-1 {
			return
		}
		if text[at+1] != '\n' {
			text[at] = '\n'
		}
		text = text[at+1:]
	}
}

// parseChunk sets the result of a chunk, given the state after the previous chunk.
func (p *parser) parseChunk(c *chunk, before state) {
	c.result = result{before: before, earliest: math.MaxInt64, summary: *newSummary(), seen: make([]bool, len(p.values))}
	c.records = make([]byte, 0, len(c.text)/3)
	c.entries = slices.Grow(c.entries, len(c.text)/150)
	if c.long {
		c.summary.skip(Trouble{What: tooLong, Line: 1})
	}
	p.state = before
	p.last = shortcut{} // so that it does not matter which parser has the chunk
	var r Request
	for line := range strings.Lines(c.text) {
		c.lines++
		line = strings.TrimSuffix(strings.TrimSuffix(line, "\n"), "\r")
		line = strings.TrimPrefix(strings.TrimLeft(line, "\x00"), "\ufeff")
		if strings.TrimSpace(line) == "" {
			continue
		}
		switch why := p.parse(line, &r); why {
		case "":
			c.add(p, &r, line)
		case notALine:
		default:
			c.summary.skip(Trouble{What: why, Line: c.lines, line: line, state: p.state})
		}
		if p.droppedRow != "" {
			c.summary.skip(Trouble{What: unfinished, Line: c.lines - 1, line: p.droppedRow})
		}
	}
	c.after = p.state
	c.summary.From = time.Unix(0, c.earliest).UTC()
	c.summary.To = time.Unix(0, c.latest).UTC()
}

// The first forwardingSample requests of a chunk are checked for signs of a proxy, and then one in as many.
const forwardingSample = 128

// add adds the request that the parser has just read.
func (c *result) add(p *parser, r *Request, line string) {
	s := &c.summary
	if c.first == 0 {
		c.first = p.logged
	} else if p.logged < c.last-int64(stepBack) {
		p.doubt(steppedBack)
	}
	c.last = p.logged
	for _, what := range p.doubts {
		note(&s.Doubts, Trouble{What: what, Count: 1, Line: c.lines, line: line})
	}
	for _, role := range p.fields.askedRoles {
		c.seen[role] = c.seen[role] || p.values[role].text != ""
	}
	if p.format != c.format {
		c.format = p.format
		if s.wantsSample(p.format) {
			s.Samples = append(s.Samples, p.sample(r, c.lines))
		}
	}
	if len(c.entries) < forwardingSample || len(c.entries)%forwardingSample == 0 {
		s.Forwarded[p.forwarding(r.Address)]++
	}
	s.Lines++
	s.Requests += p.repeats
	s.Formats[p.format.name] += p.repeats
	c.earliest = min(c.earliest, r.Time)
	c.latest = max(c.latest, r.Time)
	s.Fractions = s.Fractions || p.logged%int64(time.Second) != 0
	s.Durations = s.Durations || r.Duration > 0
	s.Seconds = s.Seconds || p.logged%int64(time.Minute) != 0
	s.Keys = s.Keys || r.Key != ""
	c.records = r.append(c.records)
	c.entries = append(c.entries, entry{r.Time, len(c.records), p.repeats})
}

// each calls visit for every request.
func (c *result) each(visit func(at int64, record []byte) error) error {
	from := 0
	for _, e := range c.entries {
		for range e.repeats {
			if err := visit(e.time, c.records[from:e.end]); err != nil {
				return err
			}
		}
		from = e.end
	}
	return nil
}
