package disk

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"hash/crc32"
	"io"
	"os"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/owner"
)

// foreign returns the id of the cluster whose counters are in the folder, if it is another
// one than this node's. Where either has no id yet, nothing speaks against it.
func (d *Disk) foreign() (theirs string, err error) {
	all, err := numbers(d.dir)
	ours := d.cfg.Clusters()
	for _, n := range all {
		f, err := os.Open(pathOf(d.dir, n))
		if err != nil {
			continue // load will say so
		}
		r := reader{from: bufio.NewReaderSize(f, maxHead)}
		h, _ := r.head()
		f.Close()
		if len(ours) == 0 || slices.Contains(ours, h.Cluster) {
			return "", nil
		}
		if h.Cluster != "" {
			theirs = h.Cluster
		}
	}
	return theirs, err
}

// loader reads blocks on all processors.
type loader struct {
	*Disk
	origin   owner.Origin
	offset   int64 // from the system's time to the node's clock
	now      int64 // by the node's clock
	blocks   chan raw
	free     chan []byte // buffers of blocks that have been read
	counters atomic.Int64
	damaged  atomic.Int64 // blocks and ends of files that were left out
	renamed  atomic.Bool  // a counter had an old name
}

// raw is a block as it was in the file.
type raw struct {
	body []byte
	sum  uint32
	path string
}

// readAll reads all files of the log, and reports whether it came to their end.
func (d *Disk) readAll(ctx context.Context) bool {
	origin := owner.Copied
	if d.hasFollowed.Load() {
		origin = owner.Concurrent
	}
	paths, _ := logFiles(d.dir) // open has read the folder a moment ago
	return d.readFiles(ctx, paths, origin)
}

// readFiles reads counter files, and reports whether it came to their end.
func (d *Disk) readFiles(ctx context.Context, paths []string, origin owner.Origin) bool {
	began := time.Now()
	l := &loader{Disk: d, origin: origin, now: d.cfg.Now(), blocks: make(chan raw), free: make(chan []byte, 2*runtime.GOMAXPROCS(0))}
	l.offset = l.now - d.wall()
	var readers sync.WaitGroup
	for range runtime.GOMAXPROCS(0) {
		readers.Go(l.work)
	}
	for _, path := range paths {
		switch err := l.read(ctx, path); {
		case err == nil || ctx.Err() != nil:
		case errors.Is(err, errCutShort):
			d.cfg.Logger.Info("a counter file is truncated", "file", path, "reason", err)
		case errors.Is(err, errLength):
			l.damaged.Add(1)
			d.cfg.Logger.Warn("a counter file is damaged; skipping the rest of it", "file", path, "error", err)
		default:
			l.damaged.Add(1)
			d.cfg.Logger.Warn("cannot read a counter file; moving it aside", "file", path, "kept_as", path+unread, "error", errors.Join(err, os.Rename(path, path+unread)))
		}
	}
	close(l.blocks)
	readers.Wait()
	if l.renamed.Load() {
		for _, path := range paths { // the damaged parts of the other files may have old names too
			d.renameInFile(path)
		}
	}
	d.readLate = d.readLate || d.isStopping()
	d.cfg.Observer.DiskDamaged(int(l.damaged.Load()))
	if l.counters.Load() > 0 {
		d.cfg.Logger.Info("counters read from disk", "states", l.counters.Load(), "files", len(paths), "took", time.Since(began).Round(time.Millisecond))
	}
	return ctx.Err() == nil
}

// read hands the blocks of one file to the workers.
func (l *loader) read(ctx context.Context, path string) error {
	f, err := os.Open(path)
	if err != nil {
		return err
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return err
	}
	r := reader{from: bufio.NewReaderSize(f, maxHead), left: info.Size()}
	if _, err := r.head(); err != nil {
		return err
	}
	for ctx.Err() == nil {
		var buf []byte
		select {
		case buf = <-l.free:
		default:
		}
		body, sum, err := r.block(buf)
		if err == io.EOF {
			return nil
		} else if err != nil {
			return err
		}
		l.blocks <- raw{body, sum, path}
	}
	return ctx.Err()
}

func (l *loader) work() {
	p := parser{seed: l.cfg.Seed, origin: l.origin, rename: l.cfg.Rename}
	for b := range l.blocks {
		err := errDamaged
		if crc32.Checksum(b.body, castagnoli) == b.sum {
			err = p.parse(b.body)
		}
		if err != nil {
			l.cfg.Logger.Warn("skipping a damaged block of counters", "file", b.path, "error", err)
			l.damaged.Add(1)
		} else {
			l.keep(&p)
		}
		if p.renamed {
			l.renamed.Store(true)
		}
		select {
		case l.free <- b.body:
		default:
		}
	}
}

// keep hands on the counters of a block that have not ended since, by partition.
func (l *loader) keep(block *parser) {
	at := min(l.now, block.wall+l.offset) // also if the system's clock was set back
	entries := slices.DeleteFunc(block.entries, func(e owner.Entry) bool {
		return e.Rule.FreshAt(e.Rule.Receive(e.State, at)) <= l.now && e.Mark.Receive(at).Gone(l.now) && !e.Total(at, l.now).Exists()
	})
	l.counters.Add(int64(len(entries)))
	of := func(e *owner.Entry) int { return l.cfg.Partition(e.ID.Hi) }
	byPartition := func(a, b owner.Entry) int { return cmp.Compare(of(&a), of(&b)) }
	if !slices.IsSortedFunc(entries, byPartition) { // the secret has changed, and with it all IDs
		slices.SortFunc(entries, byPartition)
	}
	for len(entries) > 0 {
		p, n := of(&entries[0]), 1
		for n < len(entries) && of(&entries[n]) == p {
			n++
		}
		l.cfg.Keep(p, at, entries[:n])
		l.filled[p].Store(true)
		entries = entries[n:]
	}
}

// parser reads blocks, one after the other.
type parser struct {
	rename  func(*owner.Entry) bool // may be nil
	seed    *owner.SharedSeed
	origin  owner.Origin
	specs   map[string]*algorithm.Rule           // that it has read; nil for a rule that this version cannot read
	rules   map[algorithm.RuleID]*algorithm.Rule // of the block at hand
	marks   []byte                               // of the block at hand
	lines   []byte                               // of the block at hand
	older   bool                                 // a version without marks wrote it
	renamed bool                                 // it has a counter under an old name
	wall    int64
	entries []owner.Entry
}

var errDamaged = errors.New("the checksum is wrong")

// parse reads a block, without its length and checksum, into wall and entries, which are good
// until body changes.
func (p *parser) parse(body []byte) error {
	p.wall = int64(binary.LittleEndian.Uint64(body))
	counters := body[countersAt-blockHead:]
	size := uint64(binary.LittleEndian.Uint32(body[8:]))
	if size > uint64(len(counters)) {
		return errLength
	}
	if err := p.learn(counters[size:]); err != nil {
		return err
	}
	return p.counters(counters[:size])
}

// learn reads the specifications of the block's rules, and finds its marks.
func (p *parser) learn(specs []byte) error {
	if p.specs == nil {
		p.specs, p.rules = map[string]*algorithm.Rule{}, map[algorithm.RuleID]*algorithm.Rule{}
	}
	clear(p.rules)
	p.marks, p.lines, p.older = nil, nil, true
	for len(specs) > 0 {
		n, used := binary.Uvarint(specs)
		if used <= 0 || n > uint64(len(specs)-used) {
			return errLength
		}
		text := specs[used : used+int(n)]
		specs = specs[used+int(n):]
		if marks, ok := bytes.CutPrefix(text, []byte(marksTag)); ok {
			p.marks, p.older = marks, false
			continue
		}
		if lines, ok := bytes.CutPrefix(text, []byte(linesTag)); ok {
			p.lines = lines
			continue
		}
		rule, known := p.specs[string(text)]
		if !known {
			rule, _ = algorithm.ParseRule(text)
			p.specs[string(text)] = rule
		}
		if rule != nil {
			p.rules[rule.ID()] = rule
		}
	}
	return nil
}

// counters reads counters. It leaves out second copies, and entries whose rule is unknown: counters of a later version,
// and the fillers with the rule ID 0 that version 0.5.0 wrote in place of second copies.
func (p *parser) counters(b []byte) error {
	p.entries, p.renamed = p.entries[:0], false
	var last *algorithm.Rule
	seed := p.seed.Load() // one for all, whatever happens meanwhile: see Config.Keep
	for len(b) > 0 {
		var e owner.Entry
		id, rest, err := owner.CutEntry(b, &e)
		if err != nil {
			return err
		}
		b = rest
		if last == nil || last.ID() != id {
			last = p.rules[id]
		}
		e.Rule = last
		if len(p.entries) > 0 && isCopyOf(&e, &p.entries[len(p.entries)-1]) {
			e.Rule = nil
		}
		e.Origin = p.origin
		if p.older {
			e.Origin = owner.Firsthand
		}
		p.entries = append(p.entries, e)
	}
	_, err := owner.ReadLines(p.lines, p.entries)
	err = errors.Join(err, readMarks(p.marks, p.entries))
	p.entries = slices.DeleteFunc(p.entries, func(e owner.Entry) bool { return e.Rule == nil })
	for i := range p.entries {
		e := &p.entries[i]
		if p.rename != nil && p.rename(e) {
			p.renamed = true
		}
		e.ID = seed.ID(e.Name)
	}
	return err
}
