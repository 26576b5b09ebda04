package backup

import (
	"fmt"
	"io"
	"os"

	"github.com/ringlimit/ringlimit/internal/files/wholefile"
)

// Saved describes a file that [Save] has written.
type Saved struct {
	Bytes   int64
	Partial string // why counters may be missing; empty if the backup is complete
}

// Save writes a backup to a file that only its owner can read. It replaces an existing file only if the whole backup
// has arrived and is on disk.
func Save(path string, from io.Reader) (saved Saved, err error) {
	saved.Bytes, err = wholefile.Write(path, func(file io.Writer) (err error) {
		saved.Partial, err = CheckSum(io.TeeReader(from, file))
		return err
	})
	return saved, err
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
