package disk

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"hash/crc32"
	"io"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/ringlimit/ringlimit/owner"
)

// fallbackChunk is the largest number of counters in one block of a fallback file.
const fallbackChunk = 256

// A FallbackFile keeps the counters of on_failure: local across a graceful restart. Without it, a node that
// restarts would give each client a second share of its limit. The file has the format of the counter log.
type FallbackFile struct {
	path  string
	head  head
	table *owner.Table
	place *owner.Place
	now   func() int64 // the node's clock
	wall  func() int64 // the system's clock
}

// FallbackFile returns the file for a table that holds a single partition. Use the file only if
// [Disk.Loaded] is true, because another process may have the data directory.
func (d *Disk) FallbackFile(table *owner.Table) *FallbackFile {
	return &FallbackFile{
		path:  filepath.Join(d.cfg.DataDir, "fallback-counters"),
		head:  head{Node: d.cfg.Node, Boot: d.cfg.Boot},
		table: table,
		place: d.cfg.Place,
		now:   d.cfg.Now,
		wall:  d.wall,
	}
}

// Save writes the table's counters, if it has any. It returns when ctx ends, even if the disk does not answer.
func (f *FallbackFile) Save(ctx context.Context) error {
	blocks := f.encode()
	if len(blocks) == 0 {
		return nil
	}
	return untilDone(ctx, func() error {
		return os.WriteFile(f.path, append(f.head.encode(), blocks...), 0o600)
	})
}

// Restore merges the saved counters into the table. It removes the file, so that a later start cannot bring
// back usage that was refunded meanwhile. It returns when ctx ends, even if the disk does not answer.
func (f *FallbackFile) Restore(ctx context.Context) error {
	return untilDone(ctx, func() error {
		content, err := os.ReadFile(f.path)
		if errors.Is(err, fs.ErrNotExist) {
			return nil
		}
		if err != nil {
			return err
		}
		return errors.Join(f.merge(content), os.Remove(f.path))
	})
}

func (f *FallbackFile) encode() (blocks []byte) {
	now, wall := f.now(), f.wall()
	var b block
	for cursor, done := owner.Cursor(0), false; !done; {
		var entries []owner.Entry
		entries, cursor, done = f.table.Export(0, now, cursor, fallbackChunk)
		for i := range entries {
			b.add(&entries[i])
		}
		if !b.empty() {
			blocks = append(blocks, b.seal(wall)...)
			b.reset()
		}
	}
	return blocks
}

// merge imports the blocks of a file, up to the first damaged block.
func (f *FallbackFile) merge(content []byte) error {
	r := reader{from: bufio.NewReaderSize(bytes.NewReader(content), maxHead), left: int64(len(content))}
	if _, err := r.head(); err != nil {
		return err
	}
	p := parser{place: f.place}
	for {
		body, sum, err := r.block(nil)
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return err
		}
		if crc32.Checksum(body, castagnoli) != sum {
			return errDamaged
		}
		if err := p.parse(body); err != nil {
			return err
		}
		if err := f.importAged(p.entries, max(0, f.wall()-p.wall)); err != nil {
			return err
		}
	}
}

// importAged imports counters that were saved age nanoseconds ago.
func (f *FallbackFile) importAged(saved []owner.Entry, age int64) error {
	now := f.now()
	var current []owner.Entry
	for _, e := range saved {
		if e.Age(now-age, now) {
			current = append(current, e)
		}
	}
	return f.table.Import(0, now, current)
}

// untilDone runs work, and waits until it returns or ctx ends.
func untilDone(ctx context.Context, work func() error) error {
	result := make(chan error, 1)
	go func() { result <- work() }()
	select {
	case err := <-result:
		return err
	case <-ctx.Done():
		return ctx.Err()
	}
}
