// Package wholefile writes a file that a user has named, such as a backup or an export, completely or not at all.
package wholefile

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"runtime"
)

// Write creates a file that only its owner can read, and returns its size. It replaces an existing file only if write
// has succeeded and the new content is on disk.
func Write(path string, write func(io.Writer) error) (size int64, err error) {
	path, err = replaceable(path)
	if err != nil {
		return 0, err
	}
	dir := filepath.Dir(path)
	file, err := os.CreateTemp(dir, ".ringlimit-*") // with mode 0600
	if err != nil {
		return 0, err
	}
	defer os.Remove(file.Name())
	size, err = fill(file, write)
	if err := errors.Join(err, file.Close()); err != nil {
		return 0, err
	}
	if err := os.Rename(file.Name(), path); err != nil {
		return 0, err
	}
	return size, syncDir(dir)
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

func fill(file *os.File, write func(io.Writer) error) (size int64, err error) {
	if err := write(file); err != nil {
		return 0, err
	}
	if err := file.Sync(); err != nil {
		return 0, err
	}
	return file.Seek(0, io.SeekCurrent)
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
