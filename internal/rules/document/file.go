package document

import (
	"errors"
	"fmt"

	"github.com/go-json-experiment/json/jsontext"

	"github.com/ringlimit/ringlimit/internal/files/yamlfile"
)

// Limits on the shape of a document. Keys count as values.
const (
	maxYAMLDepth     = 32               // of a rule file in YAML
	maxTreeDepth     = 300              // of JSON and of domains, each of whose levels takes two
	maxJSONFileDepth = maxTreeDepth + 3 // it leaves room for the levels around the deepest domain
	MaxEntityValues  = 100_000          // of a tier or client: twice what MaxRules rules with all fields have
	MaxDomainValues  = 1_500_000
)

// Section describes a top-level key of a rule file that has many entries.
type Section struct {
	Kind       Kind // List or Mapping
	MaxEntries int
	MaxValues  int // of one entry
}

// ErrDomainFile ends the reading of a file of Envoy's rate limit service, before any entry is taken.
var ErrDomainFile = errors.New("is a configuration file for Envoy's rate limit service")

// A File reads one rule file. It hands the entries of the sections over one at a time and leaves them out of the
// tree, so a large file is never in memory as a whole.
type File struct {
	Sections map[string]Section
	Take     func(section string, entry Member) error // an item of a list has no key; an error ends the reading
	Warn     func(at Position, text string)

	Root    *Value // what is left of the tree; nil if the file is empty
	Wrapped bool   // the file is {"etag":…,"body":RULES}, as "ringlimit rules get --output json" writes it

	entries     map[string]int // by section; nil before the first section
	otherValues int            // outside of all entries
	counter     jsontext.Decoder
}

func isDomainKey(key string) bool { return key == "domain" || key == "descriptors" }

// addKey adds a top-level key, whose value has no entries yet.
func (f *File) addKey(top Member) error {
	if f.entries == nil && isDomainKey(top.Key) {
		return ErrDomainFile
	}
	if _, known := f.Sections[top.Key]; known && f.entries == nil {
		f.entries = map[string]int{}
	}
	f.Root.add(top)
	return f.countOther(top.At, 2)
}

// isSection reports whether the entries of a top-level key are taken.
func (f *File) isSection(top Member) bool {
	section, known := f.Sections[top.Key]
	return known && top.Value.Kind == section.Kind
}

// add puts an entry of a top-level key in its place.
func (f *File) add(top, entry Member) error {
	if f.isSection(top) {
		return f.Take(top.Key, entry)
	}
	top.Value.add(entry)
	return nil
}

// countOther counts values that stay in the tree.
func (f *File) countOther(at Position, values int) error {
	f.otherValues += values
	if f.otherValues > MaxEntityValues {
		return yamlfile.TooManyValues(at, "", MaxEntityValues)
	}
	return nil
}

// count counts an entry of a top-level key, before its values are built.
func (f *File) count(top, entry Member, values int) error {
	if !f.isSection(top) {
		return f.countOther(entry.At, values)
	}
	key, section := top.Key, f.Sections[top.Key]
	f.entries[key]++
	switch {
	case values > section.MaxValues:
		return yamlfile.TooManyValues(entry.At, key, section.MaxValues)
	case f.entries[key] <= section.MaxEntries:
		return nil
	case section.Kind == List:
		return &Error{At: entry.At, Field: key, Text: fmt.Sprintf("has more than %d entries", section.MaxEntries)}
	}
	return &Error{At: entry.At, Field: Join(key, entry.Key), Text: fmt.Sprintf("is one too many; at most %d %s are allowed", section.MaxEntries, key)}
}
