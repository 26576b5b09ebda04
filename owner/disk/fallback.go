package disk

import (
	"bufio"
	"bytes"
	"errors"
	"hash/crc32"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/ringlimit/ringlimit/owner"
)

func (d *Disk) saveFallback() {
	if d.cfg.Fallback == nil {
		return
	}
	if !d.loaded {
		d.restoreFallback() // so that a predecessor's counters are not overwritten
	}
	if err := d.fallbackFile().save(d.head()); err != nil {
		d.warnOfUnsavedFallback(err)
	}
}

func (d *Disk) warnOfUnsavedFallback(err error) {
	if d.cfg.Fallback == nil {
		return
	}
	if counters, _ := d.cfg.Fallback.Size(0); counters > 0 {
		d.cfg.Logger.Warn("cannot write the fallback counters; after a restart, on_failure may give clients a new share", "error", err)
	}
}

func (d *Disk) restoreFallback() {
	if d.cfg.Fallback == nil {
		return
	}
	if err := d.fallbackFile().restore(d.cfg.Clusters()); err != nil {
		d.cfg.Logger.Warn("cannot read the fallback counters; on_failure may give clients a new share", "error", err)
	}
}

func (d *Disk) fallbackFile() *fallbackFile {
	return &fallbackFile{
		path:       filepath.Join(d.cfg.DataDir, "fallback-counters"),
		table:      d.cfg.Fallback,
		seed:       d.cfg.Seed,
		now:        d.cfg.Now,
		wall:       d.wall,
		rename:     d.cfg.Rename,
		resetSince: d.cfg.Table.ResetSince,
	}
}

// A fallbackFile keeps the counters of on_failure: local across a graceful restart. Without it, a node that
// restarts would give each client a second share of its limit. The file has the format of the counter log.
// Only the process that has locked the data directory may use it.
type fallbackFile struct {
	path  string
	table *owner.Table
	seed  *owner.SharedSeed
	now   func() int64 // the node's clock
	wall  func() int64 // the system's clock

	rename     func(*owner.Entry) bool
	resetSince func(id owner.ID, at int64) bool
}

// save writes the table's counters, if it has any.
func (f *fallbackFile) save(h head) error {
	blocks := encodePartition(f.table, 0, f.now(), f.wall())
	if len(blocks) == 0 {
		return nil
	}
	return os.WriteFile(f.path, append(h.encode(), blocks...), 0o600)
}

// restore merges the saved counters into the table, unless they belong to another cluster. It removes the
// file, so that a later start cannot bring back usage that was refunded meanwhile.
func (f *fallbackFile) restore(clusters []string) error {
	content, err := os.ReadFile(f.path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	err = f.merge(content, clusters)
	return errors.Join(err, os.Remove(f.path))
}

// merge imports the blocks of a file, up to the first damaged block.
func (f *fallbackFile) merge(content []byte, clusters []string) error {
	r := reader{from: bufio.NewReaderSize(bytes.NewReader(content), maxHead), left: int64(len(content))}
	h, err := r.head()
	if err != nil {
		return err
	}
	if h.Cluster != "" && len(clusters) > 0 && !slices.Contains(clusters, h.Cluster) {
		return nil
	}
	p := parser{seed: f.seed, rename: f.rename}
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

// importAged imports counters that were saved age nanoseconds ago, except for those that have been reset since.
func (f *fallbackFile) importAged(saved []owner.Entry, age int64) error {
	now := f.now()
	savedAt := now - age
	var current []owner.Entry
	for _, e := range saved {
		if e.Age(savedAt, now) {
			current = append(current, e)
		}
	}
	wasReset := func(id owner.ID) bool { return f.resetSince(id, savedAt) }
	return f.table.ImportExcept(0, now, current, wasReset)
}
