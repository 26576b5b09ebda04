package replicated

import (
	"errors"
	"io"
	"slices"

	"github.com/ringlimit/ringlimit/internal/files/hungdisk"
	"github.com/ringlimit/ringlimit/internal/files/keptfile"
)

// KeptFile describes a map's file in dir. After its first line, which starts with the header, the file has a JSON
// array of entries. A name may occur more than once; its latest entry counts.
func KeptFile(dir, name, header string) keptfile.File {
	file := keptfile.In(dir, name, header, maxFileBytes)
	return file.Screened(func() io.Writer { return new(screen) })
}

// ArrayEnd ends what [Encode] writes for one entry or more. Changes are inserted before it.
const ArrayEnd = "\n]\n"

// entryOverhead is about how many bytes an entry takes in the file besides its name and body.
const entryOverhead = 128

// volume is an amount of entries.
type volume struct{ entries, bytes int }

// add adds an entry of this size.
func (v *volume) add(size int) {
	v.entries++
	v.bytes += size + entryOverhead
}

func volumeOf[F Format](entries []Entry[F]) (v volume) {
	for _, e := range entries {
		v.add(e.size())
	}
	return v
}

// Storage is the result of [keptfile.File.Growing] for [ArrayEnd]. Tests replace it with a file that hangs or fails.
type Storage interface {
	Load(parse func(content []byte) error) (warnings []string, err error)
	Append(more []byte) error
	Save(write func(io.Writer) error) error
	SaveAlone(write func(io.Writer) error) error
}

// File keeps the entries of a map on disk. It appends changes, and rewrites the file when half of it is superseded.
// So the average cost of a change does not depend on the number of entries. No write waits long for a hung disk.
type File[F Format] struct {
	entries *Map[F]
	storage Storage
	disk    hungdisk.Guard
	written volume // in the file, superseded entries included

	incomplete bool         // the file may lack entries, so the next save has to rewrite it
	failed     bool         // the last save failed
	alone      bool         // the next rewrite has to remove the earlier versions of the file
	timedOut   bool         // a save ran into a hung disk, and SaveAfterHang has to rewrite the file
	copyAside  func() error // has to succeed before a damaged file is overwritten; nil if there is none
}

// NewFile returns the file of a map. It does not touch the disk.
func NewFile[F Format](entries *Map[F], storage Storage) *File[F] {
	return &File[F]{entries: entries, storage: storage, incomplete: true}
}

// Load returns the entries of the file, for the caller to merge into the map. The warnings are for the log.
func (f *File[F]) Load() (entries []Entry[F], warnings []string, err error) {
	warnings, err = f.storage.Load(func(content []byte) (err error) {
		entries, err = Decode[F](content)
		return err
	})
	f.written = volumeOf(entries)
	return entries, warnings, err
}

// MarkComplete says that the map has no entries besides the loaded ones, so that the next change may be appended.
func (f *File[F]) MarkComplete() { f.incomplete = false }

// ReplaceDamaged writes the map in place of a file that cannot be loaded, once copyAside has preserved that file.
// If it fails, the next save tries again.
func (f *File[F]) ReplaceDamaged(copyAside func() error) error {
	f.copyAside = copyAside
	return f.Save(nil)
}

// Replace rewrites the file and removes its earlier versions, so that nothing remains of the entries that the map has
// dropped. If it fails, the next save tries again.
func (f *File[F]) Replace() error {
	f.incomplete = true
	f.alone = true
	return f.Save(nil)
}

// Save writes changes that the map does not have yet.
func (f *File[F]) Save(changed []Entry[F]) error {
	if f.disk.Hung() { // do not encode all entries in vain
		f.timedOut = true
		return hungdisk.ErrHung
	}
	err := f.write(changed)
	f.failed = err != nil
	f.timedOut = errors.Is(err, hungdisk.ErrHung)
	return err
}

// SaveAfterHang rewrites the file once a hung disk responds again. That removes a change that was refused but
// reached the disk later, and adds the entries that came from other nodes in the meantime.
func (f *File[F]) SaveAfterHang() {
	if !f.timedOut || f.disk.Hung() {
		return
	}
	_ = f.Save(nil) // the first failure was reported, and the next change tries again
	// If this save timed out too, it continues in the background with the right entries. Repeating it would keep
	// a slow disk busy, and the caller waiting, forever.
	f.timedOut = false
}

// EnsureSaved rewrites the file if the last save failed.
func (f *File[F]) EnsureSaved() error {
	if !f.failed {
		return nil
	}
	return f.Save(nil)
}

// write appends the changes, or rewrites the file.
func (f *File[F]) write(changed []Entry[F]) error {
	if f.copyAside != nil {
		if err := f.disk.Write(f.entries.Bytes(), f.copyAside); err != nil {
			return err
		}
		f.copyAside = nil
	}
	more := volumeOf(changed)
	grown := volume{f.written.entries + more.entries, f.written.bytes + more.bytes}
	if !f.incomplete && !f.failed && f.worthAppending(more, grown) && f.supersede(changed) {
		if len(changed) == 0 {
			return nil
		}
		addition := encodeMore(changed)
		err := f.disk.Write(len(addition), func() error { return f.storage.Append(addition) })
		if !errors.Is(err, keptfile.ErrCannotAppend) {
			f.written = grown
			return err
		}
	}
	return f.rewrite(changed, more)
}

// rewrite replaces the file with the map's entries and the changes, whose volume is given. It encodes them as it
// writes, because the file is about as large as the map is in memory.
func (f *File[F]) rewrite(changed []Entry[F], more volume) error {
	unchanged := f.entries.snapshot(changed)
	unchanged.sort()
	f.written, f.incomplete = more, false
	for e := range unchanged.all {
		f.written.add(len(e.Name.Name) + len(e.Body))
	}
	write := func(w io.Writer) error { return Encode[F](w, unchanged.all, packedEntries(changed)) }
	save := f.storage.Save
	if f.alone {
		save = f.storage.SaveAlone
	}
	err := f.disk.Write(f.written.bytes, func() error { return save(write) })
	f.alone = f.alone && err != nil
	return err
}

// worthAppending is false if the file would be twice as large as needed. It is also false for a large
// change, because each addition is written again with the next one.
func (f *File[F]) worthAppending(more, grown volume) bool {
	entries := f.entries.Len()
	needed := f.entries.Bytes() + entries*entryOverhead
	return grown.entries <= 2*entries && grown.bytes <= 2*needed && more.bytes <= needed/8
}

// supersede reports whether a reader would prefer the changes to the entries that the file has.
func (f *File[F]) supersede(changed []Entry[F]) bool {
	return !slices.ContainsFunc(changed, f.entries.Has)
}
