package backup

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"runtime"
)

// Saved describes a file that [Save] has written.
type Saved struct {
	Bytes   int64
	Partial string // why counters may be missing; empty if the backup is complete
}

// Save writes a backup to a file that only its owner can read. It replaces an existing file only if the whole backup
// has arrived and is on disk.
func Save(path string, from io.Reader) (Saved, error) {
	path, err := replaceable(path)
	if err != nil {
		return Saved{}, err
	}
	dir := filepath.Dir(path)
	file, err := os.CreateTemp(dir, ".ringlimit-backup-*") // with mode 0600
	if err != nil {
		return Saved{}, err
	}
	defer os.Remove(file.Name())
	saved, err := copyChecked(file, from)
	if err := errors.Join(err, file.Close()); err != nil {
		return Saved{}, err
	}
	if err := os.Rename(file.Name(), path); err != nil {
		return Saved{}, err
	}
	return saved, syncDir(dir)
}

// replaceable returns the file that path leads to. It refuses a directory or a device, such as /dev/stdout.
func replaceable(path string) (string, error) {
	info, err := os.Stat(path)
	if errors.Is(err, os.ErrNotExist) {
		return path, nil
	}
	if err != nil {
		return "", err
	}
	if !info.Mode().IsRegular() {
		return "", fmt.Errorf("%s is not a regular file", path)
	}
	return filepath.EvalSymlinks(path)
}

func copyChecked(file *os.File, from io.Reader) (Saved, error) {
	partial, err := CheckSum(io.TeeReader(from, file))
	if err != nil {
		return Saved{}, err
	}
	if err := file.Sync(); err != nil {
		return Saved{}, err
	}
	size, err := file.Seek(0, io.SeekCurrent)
	return Saved{Bytes: size, Partial: partial}, err
}

func syncDir(dir string) error {
	if runtime.GOOS == "windows" { // which cannot sync a directory
		return nil
	}
	d, err := os.Open(dir)
	if err != nil {
		return err
	}
	defer d.Close()
	return d.Sync()
}

// Upload is a backup that has been checked and copied to a temporary file, from which its counters can be read.
type Upload struct {
	*Contents
	file *os.File
}

// Receive checks a backup while it copies it to a temporary file in dir, or in the system's directory for such files
// if dir is empty. The caller must close the result.
func Receive(dir string, from io.Reader) (*Upload, error) {
	file, err := os.CreateTemp(dir, ".ringlimit-restore-*")
	if err != nil {
		return nil, fmt.Errorf("cannot store the backup while it is checked: %w", err)
	}
	os.Remove(file.Name()) // so that a crash leaves no secrets behind; on Windows, only Close can remove it
	u := &Upload{file: file}
	u.Contents, err = Read(io.TeeReader(from, file))
	if err != nil {
		u.Close()
		return nil, err
	}
	return u, nil
}

// ReadCounters calls visit with each block of counters, until visit returns an error.
func (u *Upload) ReadCounters(visit func(Block) error) error {
	if _, err := u.file.Seek(0, io.SeekStart); err != nil {
		return err
	}
	return ReadCounters(u.file, visit)
}

// Close deletes the temporary file.
func (u *Upload) Close() {
	u.file.Close()
	os.Remove(u.file.Name())
}
