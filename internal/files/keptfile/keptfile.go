// Package keptfile keeps files whose loss a node would notice. A file is replaced as a whole:
// whenever the machine stops, the new one or the one before is there, complete. One that was
// damaged later is noticed by its checksum, and the one before is read instead.
package keptfile

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/ringlimit/ringlimit/internal/files/wholefile"
)

// The files beside the one itself. The damaged one is kept, to be looked into.
const (
	beforeSuffix = ".before"
	newSuffix    = wholefile.NewSuffix
	spareSuffix  = ".spare" // see Growing
	badSuffix    = ".damaged"
)

// File is a file that is kept.
type File struct {
	dir, name string
	format    string
	most      int64
	disk      disk
	screen    func() io.Writer
}

// disk is what a Save asks of the operating system. Tests have one that fails.
type disk struct {
	rename func(from, to string) error
	sync   func(dir string) error
}

// In returns the file with this name in a directory, which must exist when it is used. The first
// line of the file is format, like "ringlimit-rules/1", and the checksum of the content. Load reads
// no more than most bytes.
func In(dir, name, format string, most int64) File {
	return File{dir, name, format, most, disk{wholefile.Rename, wholefile.SyncDir}, func() io.Writer { return io.Discard }}
}

// Screened returns the File with a check of the content that Load makes before it reads the content into
// memory. Load copies the content to a new screen, whose error says that the content is wrong.
func (f File) Screened(screen func() io.Writer) File {
	f.screen = screen
	return f
}

// Path is where the file is.
func (f File) Path() string { return filepath.Join(f.dir, f.name) }

// Save replaces the content. An error means that a restart finds what was there before, or says
// that it may not.
func (f File) Save(content []byte) error { return f.save(content, f.install) }

// SaveAlone is like [File.Save], but leaves no earlier version of the file, even after a crash. It is for content that
// omits something which must not stay on disk. After an error, a restart may find either content.
func (f File) SaveAlone(content []byte) error { return f.save(content, f.installAlone) }

func (f File) save(content []byte, install func() error) error {
	_, err := createSynced(f.Path()+newSuffix, func(file *os.File) error {
		if _, err := file.Write(f.header(content)); err != nil {
			return err
		}
		_, err := file.Write(content)
		return err
	})
	if err != nil {
		return err
	}
	return install()
}

// installAlone makes the new file the only one.
func (f File) installAlone() error {
	if err := f.removeEarlierVersions(); err != nil {
		return err
	}
	if err := f.disk.rename(f.Path()+newSuffix, f.Path()); err != nil {
		return err
	}
	return f.disk.sync(f.dir)
}

// install makes the new file the current one, and the current file the one before.
func (f File) install() error {
	fresh := f.Path() + newSuffix
	err := f.disk.rename(f.Path(), f.Path()+beforeSuffix)
	replaces := err == nil
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if err = f.disk.rename(fresh, f.Path()); err == nil {
		err = f.disk.sync(f.dir)
	}
	if err == nil {
		return nil
	}
	if undone := f.undo(replaces); undone != nil {
		return fmt.Errorf("%w; restoring the previous contents may also have failed (%s): until a later change is saved, a restart may apply this change", err, undone.Error())
	}
	return err
}

// undo takes the new file away. A directory that could not be synced has it all the same, and the
// change that its writer was refused would be in force after a restart.
func (f File) undo(replaced bool) (err error) {
	if replaced {
		err = f.disk.rename(f.Path()+beforeSuffix, f.Path())
	} else if err = os.Remove(f.Path()); errors.Is(err, fs.ErrNotExist) {
		err = nil
	}
	return errors.Join(err, f.disk.sync(f.dir))
}

// createSynced creates a file, fills it and syncs it.
func createSynced(path string, fill func(*os.File) error) (fs.FileInfo, error) {
	file, err := wholefile.Create(path)
	if err != nil {
		return nil, err
	}
	return wholefile.Finish(file, fill(file))
}

// errDamaged means that a file is not what was written.
var errDamaged = errors.New("is damaged")

// A LostError says that neither a file nor its previous version has usable content. Trying again does not help.
type LostError struct{ current, previous error }

func (e *LostError) Error() string {
	return fmt.Sprintf("%v; the previous version cannot be used either (%v): restore one of them, or delete both to start without them",
		e.current, e.previous)
}

func (e *LostError) Unwrap() error { return e.current }

// CopyAside copies the file and its previous version to names that end in ".damaged", so that they outlast
// the next Save. It replaces earlier copies.
func (f File) CopyAside() error {
	for _, path := range []string{f.Path(), f.Path() + beforeSuffix} {
		if err := copyFile(path, path+badSuffix); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	return nil
}

// removeEarlierVersions removes the previous version and the damaged versions of the file, if there are any.
func (f File) removeEarlierVersions() error {
	for _, suffix := range []string{beforeSuffix, badSuffix, beforeSuffix + badSuffix} {
		if err := os.Remove(f.Path() + suffix); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	return nil
}

func copyFile(from, to string) error {
	source, err := os.Open(from)
	if err != nil {
		return err
	}
	defer source.Close()
	target, err := os.OpenFile(to, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return err
	}
	_, err = io.Copy(target, source)
	_, err = wholefile.Finish(target, err)
	return err
}

// Load gives the content to parse, whose error says that the content is wrong. A file that was
// never written is not parsed. In the place of a damaged one Load reads the one before, and warns.
// When both are of no use, the error is a *LostError. Any other error means that a file cannot be read now, but
// perhaps later. Errors name the file.
func (f File) Load(parse func(content []byte) error) (warnings []string, err error) {
	err = f.read(f.Path(), parse)
	absent := errors.Is(err, fs.ErrNotExist)
	if err == nil || !absent && !errors.Is(err, errDamaged) {
		return nil, err
	}
	errBefore := f.read(f.Path()+beforeSuffix, parse)
	switch {
	case absent && errors.Is(errBefore, fs.ErrNotExist):
		return nil, nil
	case errors.Is(errBefore, fs.ErrNotExist), errors.Is(errBefore, errDamaged):
		return nil, &LostError{err, errBefore}
	case errBefore != nil:
		return nil, fmt.Errorf("%w; the previous version cannot be read: %w", err, errBefore)
	case absent: // the machine stopped between two renames
		return nil, nil
	}
	// Out of the way: the next Save would put it in the place of the good one.
	if moved := f.disk.rename(f.Path(), f.Path()+badSuffix); moved != nil {
		return nil, moved
	}
	return []string{fmt.Sprintf("%v; using the previous version, so the last change is lost; the damaged file is kept as %s", err, f.Path()+badSuffix)}, nil
}

func (f File) read(path string, parse func(content []byte) error) error {
	file, err := os.Open(path)
	if err != nil {
		return err
	}
	defer file.Close()
	lockToRead(file)
	content, err := f.content(file)
	if _, unreadable := errors.AsType[*fs.PathError](err); unreadable {
		return err
	}
	if err == nil {
		err = parse(content)
	}
	if err != nil {
		return fmt.Errorf("%s %w: %w", path, errDamaged, err)
	}
	return nil
}

// content returns what follows the header. It takes memory for that only after the file has passed all
// checks.
func (f File) content(file *os.File) ([]byte, error) {
	header := make([]byte, len(f.header(nil)))
	if _, err := file.ReadAt(header, 0); err != nil && err != io.EOF {
		return nil, err
	}
	info, err := file.Stat()
	if err != nil {
		return nil, err
	}
	if info.Size() > f.most {
		return nil, fmt.Errorf("it has more than %d bytes", f.most)
	}
	wrongHeader := fmt.Errorf("it does not begin with %s and the SHA-256 of the rest", f.format)
	size := info.Size() - int64(len(header))
	if size < 0 || !bytes.HasPrefix(header, []byte(f.format+" ")) {
		return nil, wrongHeader
	}
	sum := sha256.New()
	if _, err := io.Copy(io.MultiWriter(f.screen(), sum), io.NewSectionReader(file, int64(len(header)), size)); err != nil {
		return nil, err
	}
	if !bytes.Equal(header, f.headerOf(sum.Sum(nil))) {
		return nil, wrongHeader
	}
	content := make([]byte, size)
	_, err = file.ReadAt(content, int64(len(header)))
	return content, err
}

func (f File) header(content []byte) []byte {
	sum := sha256.Sum256(content)
	return f.headerOf(sum[:])
}

func (f File) headerOf(sum []byte) []byte { return fmt.Appendf(nil, "%s %x\n", f.format, sum) }
