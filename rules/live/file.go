package live

import (
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"slices"

	"github.com/ringlimit/ringlimit/internal/files/keptfile"
	"github.com/ringlimit/ringlimit/rules"
)

// FileIn is the file in a data directory in which a store outlives its node. After its first
// line it has a JSON array of entries. A name may occur more than once; its latest entry counts.
func FileIn(dir string) keptfile.File {
	file := keptfile.In(dir, "replicated-rules", "ringlimit-rules/1", maxFileBytes)
	return file.Screened(func() io.Writer { return new(screen) })
}

// arrayEnd ends what encode returns for one entry or more.
const arrayEnd = "\n]\n"

// entryOverhead is about how many bytes an entry takes in the file besides its name and body.
const entryOverhead = 128

// volume is an amount of entries.
type volume struct{ entries, bytes int }

func volumeOf(entries []Entry) volume {
	v := volume{entries: len(entries)}
	for _, e := range entries {
		v.bytes += e.size() + entryOverhead
	}
	return v
}

// growingFile is a *keptfile.Growing. Tests replace it with a file that hangs.
type growingFile interface {
	Load(parse func(content []byte) error) (warnings []string, err error)
	Append(more []byte) error
	Save(content []byte) error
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
	all := f.store.all(changed)
	f.written, f.incomplete = volumeOf(all), false
	content := encode(all)
	return f.store.disk.Write(len(content), func() error { return f.file.Save(content) })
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
	return !slices.ContainsFunc(changed, func(e Entry) bool { return !f.store.lacks(e.Stamp()) })
}

// encodeMore returns entries as they are inserted at the end of the array.
func encodeMore(entries []Entry) []byte {
	packed := make([]Entry, len(entries))
	for i, e := range entries {
		packed[i] = e.packed()
	}
	more := bytes.TrimSuffix(encode(packed), []byte(arrayEnd))
	more[0] = ',' // in place of the opening bracket
	return more
}

// entryJSON is an entry in the file. The body is a string, so that not a byte of
// it changes.
type entryJSON struct {
	Kind  string  `json:"kind"`
	Name  string  `json:"name"`
	Count uint64  `json:"count"`
	Node  string  `json:"node"`
	Body  *string `json:"body"` // null: deleted
}

// encode returns a JSON array with a line for each entry. It encodes one entry at a time, because package json
// would need several times the size of the file for the whole array.
func encode(entries []Entry) []byte {
	var content bytes.Buffer
	content.Grow(encodedSize(entries))
	enc := json.NewEncoder(&content)
	enc.SetEscapeHTML(false)
	content.WriteString("[\n")
	for i, e := range entries {
		if i > 0 {
			content.Truncate(content.Len() - len("\n"))
			content.WriteString(",\n")
		}
		j := entryJSON{string(e.Name.Kind), e.Name.Name, e.Version.Count, e.Version.Node, nil}
		if e.Body != nil {
			body := string(e.Body)
			j.Body = &body
		}
		_ = enc.Encode(j) // strings and numbers only
	}
	content.WriteString("]\n")
	return content.Bytes()
}

// encodedSize estimates the length of what encode returns.
func encodedSize(entries []Entry) (size int) {
	const fields = len(`{"kind":"","name":"","count":1000000000,"node":"","body":null},`)
	for _, e := range entries {
		escapes := bytes.Count(e.Body, []byte(`"`)) + bytes.Count(e.Body, []byte("\n"))
		size += fields + len(e.Name.Kind) + len(e.Name.Name) + len(e.Version.Node) + len(e.Body) + escapes
	}
	return size
}

func decode(content []byte) ([]Entry, error) {
	var list []entryJSON
	if err := json.Unmarshal(content, &list); err != nil {
		return nil, err
	}
	entries := make([]Entry, len(list))
	for i, j := range list {
		entries[i] = Entry{Name: rules.EntityName{Kind: rules.EntityKind(j.Kind), Name: j.Name}, Version: Version{j.Count, j.Node}}
		if j.Body != nil {
			entries[i].Body = []byte(*j.Body)
		}
		if err := entries[i].Check(); err != nil {
			return nil, err
		}
	}
	return entries, nil
}
