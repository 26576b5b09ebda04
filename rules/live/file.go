package live

import (
	"errors"
	"io"
	"slices"

	"github.com/ringlimit/ringlimit/internal/files/keptfile"
)

// FileIn is the file in a data directory in which a store outlives its node. After its first
// line it has a JSON array of entries. A name may occur more than once; its latest entry counts.
func FileIn(dir string) keptfile.File {
	file := keptfile.In(dir, "replicated-rules", "ringlimit-rules/1", maxFileBytes)
	return file.Screened(func() io.Writer { return new(screen) })
}

// arrayEnd ends what encodeTo writes for one entry or more.
const arrayEnd = "\n]\n"

// entryOverhead is about how many bytes an entry takes in the file besides its name and body.
const entryOverhead = 128

// volume is an amount of entries.
type volume struct{ entries, bytes int }

// add adds an entry of this size.
func (v *volume) add(size int) {
	v.entries++
	v.bytes += size + entryOverhead
}

func volumeOf(entries []Entry) (v volume) {
	for _, e := range entries {
		v.add(e.size())
	}
	return v
}

// growingFile is a *keptfile.Growing. Tests replace it with a file that hangs.
type growingFile interface {
	Load(parse func(content []byte) error) (warnings []string, err error)
	Append(more []byte) error
	Save(write func(io.Writer) error) error
}

// storeFile keeps the entries of a store. It appends changes to the file, and writes the file whole
// when half of it is superseded. So the average cost of a change does not depend on the number of entries.
type storeFile struct {
	store   *Store
	file    growingFile
	written volume // in the file, superseded entries included

	incomplete bool // the store had entries before it loaded the file
}

// load returns the entries of the file.
func (f *storeFile) load() (entries []Entry, warnings []string, err error) {
	warnings, err = f.file.Load(func(content []byte) (err error) {
		entries, err = decode(content)
		return err
	})
	f.written = volumeOf(entries)
	return entries, warnings, err
}

// save writes changes that the store does not have yet. The store's mu is held.
func (f *storeFile) save(changed []Entry) error {
	more := volumeOf(changed)
	grown := volume{f.written.entries + more.entries, f.written.bytes + more.bytes}
	if !f.incomplete && !f.store.unsaved && f.worthAppending(more, grown) && f.supersede(changed) {
		if len(changed) == 0 {
			return nil
		}
		addition := encodeMore(changed)
		err := f.store.disk.Write(len(addition), func() error { return f.file.Append(addition) })
		if !errors.Is(err, keptfile.ErrCannotAppend) {
			f.written = grown
			return err
		}
	}
	return f.saveAll(changed, more)
}

// saveAll rewrites the file with the store's entries and the changes, whose volume is given. It encodes them as it
// writes, because the file is about as large as the rules are in memory.
func (f *storeFile) saveAll(changed []Entry, more volume) error {
	unchanged := f.store.entries.snapshot(changed)
	unchanged.sort()
	f.written, f.incomplete = more, false
	for e := range unchanged.all {
		f.written.add(len(e.Name.Name) + len(e.Body))
	}
	write := func(w io.Writer) error { return encodeTo(w, unchanged.all, packedEntries(changed)) }
	return f.store.disk.Write(f.written.bytes, func() error { return f.file.Save(write) })
}

// worthAppending is false if the file would be twice as large as needed. It is also false for a large
// change, because each addition is written again with the next one.
func (f *storeFile) worthAppending(more, grown volume) bool {
	entries := f.store.entries.count
	needed := f.store.bytes + entries*entryOverhead
	return grown.entries <= 2*entries && grown.bytes <= 2*needed && more.bytes <= needed/8
}

// supersede reports whether a reader would prefer the changes to the entries that the file has.
func (f *storeFile) supersede(changed []Entry) bool {
	return !slices.ContainsFunc(changed, f.store.has)
}
