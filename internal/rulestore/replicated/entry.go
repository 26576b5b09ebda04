package replicated

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"net/url"

	"github.com/ringlimit/ringlimit/internal/rules/schema"
)

// Version orders the writes of a name: by Count, then by Node.
type Version struct {
	// Count is a Lamport count. Each write takes at least one more than the highest count that its node has seen in
	// any entry. The initial rules have the count 0, so that any write is later.
	Count uint64
	// Node is the node that made the write. For the count 0 it is a hash of the content instead, so that nodes that
	// begin with equal files have equal entries.
	Node string
}

// Compare is negative when v is the earlier one.
func (v Version) Compare(w Version) int {
	return cmp.Or(cmp.Compare(v.Count, w.Count), cmp.Compare(v.Node, w.Node))
}

// Stamp is an entry without its content.
type Stamp[F Format] struct {
	Name    schema.EntityName
	Version Version
	// Sum is of the content, and 0 for a tombstone. It decides between contents of one version: a node
	// that lost its memory while it was cut off may give a version twice.
	Sum uint64
}

// Compare orders stamps of one name; negative: s is the earlier one.
func (s Stamp[F]) Compare(t Stamp[F]) int {
	return cmp.Or(s.Version.Compare(t.Version), cmp.Compare(s.Sum, t.Sum))
}

// Hash returns a hash of a stamp that is suitable for a digest; see [New].
func Hash[F Format](s Stamp[F]) uint64 {
	b := make([]byte, 0, 128)
	for _, part := range []string{string(s.Name.Kind), s.Name.Name, s.Version.Node} {
		b = append(binary.AppendUvarint(b, uint64(len(part))), part...)
	}
	b = binary.LittleEndian.AppendUint64(b, s.Version.Count)
	b = binary.LittleEndian.AppendUint64(b, s.Sum)
	sum := sha256.Sum256(b)
	return binary.LittleEndian.Uint64(sum[:])
}

// Entry is the latest write of a name.
type Entry[F Format] struct {
	Name    schema.EntityName
	Version Version
	Body    []byte // nil in a tombstone
}

// Stamp is what the others compare.
func (e Entry[F]) Stamp() Stamp[F] { return Stamp[F]{e.Name, e.Version, e.sum()} }

// packed returns the entry as nodes send and store it.
func (e Entry[F]) packed() Entry[F] {
	var format F
	e.Body = format.Pack(e.Name, e.Body)
	return e
}

// unpacked reverses packed.
func (e Entry[F]) unpacked() Entry[F] {
	var format F
	e.Body = format.Unpack(e.Name, e.Body)
	return e
}

// size counts the packed body, because that is what the bounds on files and transfers apply to.
func (e Entry[F]) size() int { return len(e.Name.Name) + len(e.packed().Body) }

// Share returns e with the memory of another entry wherever the two are equal, so that one copy is freed.
func Share[F Format](e, other Entry[F]) Entry[F] {
	if e.Name.Kind == other.Name.Kind {
		e.Name.Kind = other.Name.Kind
	}
	if e.Name.Name == other.Name.Name {
		e.Name.Name = other.Name.Name
	}
	if e.Version.Node == other.Version.Node {
		e.Version.Node = other.Version.Node
	}
	if len(e.Body) > 0 && bytes.Equal(e.Body, other.Body) {
		e.Body = other.Body
	}
	return e
}

// sum is the same for e and e.packed, so that all versions have the same. It is never 0 for a
// body: a tombstone differs from it.
func (e Entry[F]) sum() uint64 {
	if e.Body == nil {
		return 0
	}
	sum := sha256.Sum256(e.packed().Body)
	return binary.LittleEndian.Uint64(sum[:]) | 1
}

// ETag is the entry's entity tag; see [Stamp.ETag].
func (e Entry[F]) ETag() string { return e.Stamp().ETag() }

// ETag is the stamp as a strong entity tag, quotes included. The sum is in it because
// a version alone may be given to two contents; see [Stamp]. What would end a tag or
// a list of them is escaped.
func (s Stamp[F]) ETag() string {
	return fmt.Sprintf(`"%d-%s-%016x"`, s.Version.Count, url.PathEscape(s.Version.Node), s.Sum)
}

// Summary tells the maps of two nodes apart. Equal digests mean equal entries.
type Summary struct {
	Version uint64 // the highest Count
	Digest  uint64 // of the names and versions of all entries; 0: there are none
}
