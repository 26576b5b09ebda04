package document

import (
	"cmp"
	"errors"

	"github.com/ringlimit/ringlimit/internal/files/yamlfile"
)

// DomainReader reads configuration files for Envoy's rate limit service. It limits the size that the files have
// once their aliases are expanded, both one by one and together.
type DomainReader struct {
	maxFileBytes int
	room         yamlfile.Size // what is left for further files
	warn         WarnFunc
}

// NewDomainReader returns a reader for files that have totalBytes together.
func NewDomainReader(maxFileBytes, totalBytes int, warn WarnFunc) *DomainReader {
	room := yamlfile.Size{Values: 2*MaxDomainValues + totalBytes, Bytes: 2*maxFileBytes + totalBytes}
	return &DomainReader{maxFileBytes: maxFileBytes, room: room, warn: warn}
}

// IsFull reports whether the files read so far are too large together.
func (d *DomainReader) IsFull() bool { return d.room.Values < 0 || d.room.Bytes < 0 }

// Read returns the root of a file's first document, or nil if the file is empty.
func (d *DomainReader) Read(text []byte) (*Value, error) {
	meantAsJSON, jsonErr := CheckJSON(text)
	if meantAsJSON && jsonErr == nil {
		return ParseJSON(text, MaxDomainValues)
	}
	doc, err := yamlfile.Load(text, yamlfile.Size{Values: MaxDomainValues, Bytes: d.maxFileBytes, Depth: maxTreeDepth})
	if doc.Root == nil {
		return nil, cmp.Or(jsonErr, err)
	}
	d.room.Values -= doc.Size.Values
	d.room.Bytes -= doc.Size.Bytes
	if d.IsFull() {
		return nil, errors.New("is too large together with the files before it, once their aliases are expanded")
	}
	if doc.Rest != nil {
		d.warn(AsError(doc.Rest).At, "", "is a second YAML document, which is ignored; put each domain in its own file")
	}
	return expand(doc.Root, d.warn), nil
}
