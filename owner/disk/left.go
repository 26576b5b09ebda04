package disk

import (
	"context"
	"crypto/rand"
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"

	"github.com/ringlimit/ringlimit/internal/files/wholefile"
	"github.com/ringlimit/ringlimit/owner"
)

// A follower that stops may not write to the log. It leaves its counters in a file beside the log, in the same format.
// The process that has the directory, or the next one to get it, reads that file and moves it into the log.

const (
	leftSuffix = ".left"
	// exportChunk is the largest number of counters in one block of a table that is written as a whole.
	exportChunk = 256
)

// Leave is [Disk.Finish] for a process that does not have the data directory.
func (d *Disk) Leave(ctx context.Context) error {
	if d.cfg.Table.Stats().Counters == 0 {
		return nil
	}
	return await(ctx, d.writeLeft)
}

func (d *Disk) writeLeft() error {
	if err := makeFolder(d.dir); err != nil {
		return err
	}
	_, err := wholefile.Write(filepath.Join(d.dir, rand.Text()+leftSuffix), d.encodeTable)
	return err
}

// encodeTable writes a counter file that has all counters.
func (d *Disk) encodeTable(file io.Writer) error {
	_, err := file.Write(d.head().encode())
	for p := 0; p < d.cfg.Partitions && err == nil; p++ {
		_, err = file.Write(encodePartition(d.cfg.Table, p, d.cfg.Now(), d.wall()))
	}
	return err
}

// encodePartition returns the blocks that have all counters of a partition.
func encodePartition(table *owner.Table, partition int, now, wall int64) (blocks []byte) {
	var b block
	for cursor, done := owner.Cursor(0), false; !done; {
		var entries []owner.Entry
		entries, cursor, done = table.Export(partition, now, cursor, exportChunk)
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

// adoptLeft reads the files that followers have left, and moves them into the log. A file that cannot be moved is read
// again later, which changes nothing.
func (d *Disk) adoptLeft(ctx context.Context) {
	paths := leftFiles(d.dir)
	if len(paths) == 0 || d.isStopping() || !d.readFiles(ctx, paths, owner.Concurrent) {
		return
	}
	if err := d.takeFiles(paths); err != nil && !errors.Is(err, os.ErrNotExist) { // an unreadable file was moved aside
		d.health.fail(err, cannotWrite)
	}
}

func leftFiles(dir string) (paths []string) {
	entries, _ := os.ReadDir(dir) // the next checkpoint reports the problem
	for _, entry := range entries {
		if strings.HasSuffix(entry.Name(), leftSuffix) {
			paths = append(paths, filepath.Join(dir, entry.Name()))
		}
	}
	return paths
}
