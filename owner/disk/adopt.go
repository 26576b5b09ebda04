package disk

import (
	"context"
	"errors"
	"os"
	"path/filepath"

	"github.com/ringlimit/ringlimit/internal/files/wholefile"
)

// TryLock locks a file until it is closed. The file is nil if another process or node has the lock.
func TryLock(path string) (*os.File, error) {
	held, err := lock(path)
	if errors.Is(err, errInUse) {
		return nil, nil
	}
	return held, err
}

// HasCounters reports whether a data directory has counter files, or cannot be read.
func HasCounters(dataDir string) bool {
	all, err := numbers(filepath.Join(dataDir, folder))
	return len(all) > 0 || err != nil && !errors.Is(err, os.ErrNotExist)
}

// Adopt reads the counters in a data directory that no node uses, and moves their files into this node's directory.
// Both directories must be on one file system. Each file is in one of them at all times, so a crash loses nothing.
func (d *Disk) Adopt(ctx context.Context, dataDir string) error {
	if !d.takeTurn(ctx) {
		return ctx.Err()
	}
	defer d.free()
	if !d.loaded || d.closed || d.isStopping() {
		return nil // another node will adopt them
	}
	cfg := d.cfg
	cfg.DataDir = dataDir
	other := New(cfg)
	other.wall = d.wall
	other.filled = d.filled
	if err := other.acquire(); err != nil {
		return err
	}
	defer other.lock.Close()
	if !other.readAll(ctx) {
		return ctx.Err()
	}
	d.readLate = d.readLate || d.isStopping()
	paths, err := logFiles(other.dir)
	return errors.Join(err, d.takeFiles(paths))
}

// takeFiles moves files whose counters have been read into the log. They stay until a whole new pass has been written.
func (d *Disk) takeFiles(paths []string) (err error) {
	for _, path := range paths {
		err = errors.Join(err, wholefile.Rename(path, pathOf(d.dir, d.latest.Add(1))))
	}
	d.log.end()
	d.pass = pass{first: d.latest.Load() + 1, linger: d.pass.linger}
	d.syncer.renew.Store(true)
	d.syncer.signal()
	return errors.Join(err, wholefile.SyncDir(d.dir))
}
