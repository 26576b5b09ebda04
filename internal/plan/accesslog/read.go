package accesslog

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"runtime"
	"slices"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"
)

// File is a log, plain or compressed.
type File struct {
	Name string
	Open func() (io.ReadCloser, error)
}

// Read calls each for every request of the files, in their order, with its time and a record for [Request.Decode],
// which is valid during that call. The error says that a file cannot be opened, that none of its first lines can be
// read, or that no line has a field that was asked for.
func Read(ctx context.Context, files []File, o Options, each func(at int64, record []byte) error) (*Summary, error) {
	workers := min(runtime.GOMAXPROCS(0), 8)
	r := &reader{options: &o, each: each, summary: newSummary(), parsers: make(chan *parser, workers)}
	for range workers {
		p, err := newParser(&o)
		if err != nil {
			return nil, err
		}
		r.parsers <- p
		r.fields, r.seen = p.fields, make([]bool, len(p.values))
	}
	for _, f := range files {
		if err := r.readFile(ctx, f); err != nil {
			return nil, fmt.Errorf("%s: %w", f.Name, err)
		}
	}
	if r.summary.Requests == 0 {
		return nil, cmp.Or(r.unreadable, explain(&o, nil))
	}
	return r.summary, r.checkFields()
}

type reader struct {
	options    *Options
	each       func(at int64, record []byte) error
	parsers    chan *parser // the idle parsers
	fields     *fields
	summary    *Summary
	seen       []bool   // by role, whether a line has a value
	extents    []extent // of the earlier files
	unreadable error    // about the first file that had lines but no requests

	// state is the state after the latest chunk that was collected. A new chunk is parsed on the
	// assumption that the state will stay the same, and is parsed again if it does not.
	state atomic.Pointer[state]
}

// extent is what a copy of a file has in common with the original, compressed or not.
type extent struct {
	requests int64
	from, to time.Time
}

// hopeless is the number of lines without a request after which a file is rejected.
const hopeless = 1000

func (r *reader) readFile(ctx context.Context, f File) error {
	file, err := f.Open()
	if err != nil {
		return err
	}
	defer file.Close()
	return unpack(f.Name, file, 0, func(name string, text io.Reader) error { return r.readText(ctx, name, text) })
}

func (r *reader) readText(ctx context.Context, name string, text io.Reader) error {
	r.state.Store(new(state))
	group, ctx := errgroup.WithContext(ctx)
	chunks := make(chan *chunk, cap(r.parsers))
	group.Go(func() error {
		defer close(chunks)
		return split(text, func(c *chunk) error {
			select {
			case chunks <- c:
			case <-ctx.Done():
				return context.Cause(ctx)
			}
			group.Go(func() error {
				r.parse(c)
				close(c.parsed)
				return nil
			})
			return ctx.Err()
		})
	})
	group.Go(func() error { return r.collect(name, chunks) })
	return group.Wait()
}

func (r *reader) parse(c *chunk) {
	p := <-r.parsers
	p.parseChunk(c, *r.state.Load())
	r.parsers <- p
}

// await waits for the result of the next chunk in the file.
func (r *reader) await(c *chunk) {
	<-c.parsed
	if c.before != *r.state.Load() {
		r.parse(c)
	}
	r.state.Store(&c.after)
	for role, seen := range c.seen {
		r.seen[role] = r.seen[role] || seen
	}
}

// collect passes on the requests of a file's chunks, in order.
func (r *reader) collect(file string, chunks <-chan *chunk) error {
	own := newSummary()
	var lines, last int64
	for c := range chunks {
		r.await(c)
		if c.first != 0 && c.first < last-int64(stepBack) {
			note(&c.summary.Doubts, Trouble{What: steppedBack, Count: 1, Line: 1})
		}
		own.add(&c.summary, file, lines)
		lines += c.lines
		last = cmp.Or(c.last, last)
		switch {
		case own.Requests == 0 && own.Lines >= hopeless:
			return explain(r.options, own.Unread)
		case own.Requests == 0 && c.broken != nil:
			return readError(c.broken)
		case c.broken != nil:
			note(&own.Doubts, Trouble{What: "is the last readable line of its file: the file " + readError(c.broken).Error(), Count: 1, Line: lines})
		}
		if err := c.each(r.each); err != nil {
			return err
		}
	}
	r.finish(file, own, lines)
	return nil
}

// finish adds the summary of a file that has been read to its end.
func (r *reader) finish(file string, own *Summary, lines int64) {
	end := r.state.Load()
	for _, start := range []string{end.row, end.stdout, end.stderr} {
		if start != "" {
			own.skip(Trouble{What: unfinished, Line: lines, line: start})
		}
	}
	if own.Requests > 1 && slices.Contains(r.extents, extent{own.Requests, own.From, own.To}) {
		note(&own.Doubts, Trouble{What: copied, Count: own.Requests, Line: 1})
	}
	r.extents = append(r.extents, extent{own.Requests, own.From, own.To})
	r.summary.add(own, file, 0)
	if own.Requests == 0 && own.Lines > 0 && r.unreadable == nil {
		r.unreadable = fmt.Errorf("%s: %w", file, explain(r.options, own.Unread))
	}
}

// checkFields rejects a field that no line has. Otherwise all clients would be addresses, or all costs would be 1.
func (r *reader) checkFields() error {
	for _, role := range r.fields.askedRoles {
		if r.seen[role] {
			continue
		}
		var available []string
		for range cap(r.parsers) {
			p := <-r.parsers
			available = append(available, p.seenFields()...)
		}
		return r.fields.missingError(role, available)
	}
	return nil
}
