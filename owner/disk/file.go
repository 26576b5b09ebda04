package disk

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"

	"github.com/ringlimit/ringlimit/internal/files/wholefile"
)

const (
	folder  = "counters"          // in the data directory
	foreign = folder + ".foreign" // what a folder of another cluster is renamed to
	suffix  = ".log"
	unread  = ".unread" // added to a file that cannot be read, but may be another day
)

// file is what a log asks of an *os.File. Tests have one that fails.
type file interface {
	io.Writer
	Sync() error
	Truncate(size int64) error
	Close() error
}

// create does not use O_APPEND, with which Windows cannot truncate the file.
func create(path string) (file, error) {
	return os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
}

// log appends blocks to files of a folder. It is not safe for concurrent use; two logs may
// share a folder.
type log struct {
	dir    string
	create func(path string) (file, error)
	head   func() head
	latest *atomic.Uint64 // the number of the latest file in the folder

	file   file // nil: the next block begins one
	path   string
	size   int64
	synced int64 // so much of the file is on disk for certain
}

// write appends a block, which is on disk after the next sync. After an error, here or there,
// nothing is left of what was written since the last sync.
func (l *log) write(block []byte) error {
	if l.file == nil {
		if err := l.begin(); err != nil {
			return l.cut(err)
		}
	}
	n, err := l.file.Write(block)
	l.size += int64(n)
	if err != nil {
		return l.cut(err)
	}
	return nil
}

func (l *log) begin() (err error) {
	l.path = pathOf(l.dir, l.latest.Add(1))
	if l.file, err = l.create(l.path); err != nil {
		l.file = nil
		return err
	}
	n, err := l.file.Write(l.head().encode())
	l.size, l.synced = int64(n), 0
	return err
}

func (l *log) sync() error {
	if l.file == nil || l.synced == l.size {
		return nil
	}
	err := l.file.Sync()
	if err == nil && l.synced == 0 {
		err = wholefile.SyncDir(l.dir)
	}
	if err != nil {
		return l.cut(err)
	}
	l.synced = l.size
	return nil
}

// cut takes back what is not on disk for certain, which also makes room on a full one, and
// returns err. The next block begins another file: after a sync that failed, nobody knows
// what a second one would write of this one.
func (l *log) cut(err error) error {
	if l.file == nil {
		return err
	}
	if l.synced > 0 {
		err = errors.Join(err, l.file.Truncate(l.synced))
	}
	err = errors.Join(err, l.file.Close())
	if l.synced == 0 {
		err = errors.Join(err, os.Remove(l.path))
	}
	l.file = nil
	return err
}

// end has the next block begin another file. All blocks have been synced.
func (l *log) end() {
	if l.file != nil {
		l.file.Close()
		l.file = nil
	}
}

// makeFolder creates a folder, unless it exists. If a file is in the way, Windows would only say "path not found".
func makeFolder(dir string) error {
	err := os.Mkdir(dir, 0o700)
	if !errors.Is(err, os.ErrExist) {
		return err
	}
	info, err := os.Stat(dir)
	if err == nil && !info.IsDir() {
		return fmt.Errorf("%s is not a directory", dir)
	}
	return err
}

// numbers lists the files of a folder, ascending.
func numbers(dir string) (all []uint64, err error) {
	names, err := os.ReadDir(dir)
	for _, f := range names {
		name, ok := strings.CutSuffix(f.Name(), suffix)
		if n, err := strconv.ParseUint(name, 10, 64); ok && err == nil && strconv.FormatUint(n, 10) == name {
			all = append(all, n)
		}
	}
	slices.Sort(all)
	return all, err
}

// logFiles returns the paths of the files that numbers lists.
func logFiles(dir string) (paths []string, err error) {
	all, err := numbers(dir)
	for _, n := range all {
		paths = append(paths, pathOf(dir, n))
	}
	return paths, err
}

func pathOf(dir string, number uint64) string {
	return filepath.Join(dir, strconv.FormatUint(number, 10)+suffix)
}

// size is how long all files of a folder are together.
func size(dir string) (sum int64) {
	names, _ := os.ReadDir(dir)
	for _, f := range names {
		if info, err := f.Info(); err == nil {
			sum += info.Size()
		}
	}
	return sum
}

// removeBefore deletes the files with lower numbers.
func removeBefore(dir string, number uint64) error {
	all, err := numbers(dir)
	for _, n := range all {
		if n < number {
			err = errors.Join(err, os.Remove(pathOf(dir, n)))
		}
	}
	return err
}

// setAside renames the folder of another cluster, and returns its new name.
func setAside(dataDir string) (to string, err error) {
	for i := 1; ; i++ {
		to = filepath.Join(dataDir, foreign)
		if i > 1 {
			to += fmt.Sprintf(".%d", i)
		}
		if _, err = os.Lstat(to); errors.Is(err, os.ErrNotExist) {
			return to, wholefile.Rename(filepath.Join(dataDir, folder), to)
		}
		if err != nil {
			return to, err
		}
	}
}
