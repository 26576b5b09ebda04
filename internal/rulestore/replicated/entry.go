package replicated

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"net/url"
)

// Version orders the writes of a name: by Count, then by Node.
type Version struct {
	Count uint64 // a Lamport count
	Node  string // the writer
}

// Compare is negative when v is the earlier one.
func (v Version) Compare(w Version) int {
	return cmp.Or(cmp.Compare(v.Count, w.Count), cmp.Compare(v.Node, w.Node))
}

// Stamp is an entry without its content.
type Stamp[N comparable, F Format[N]] struct {
	Name    N
	Version Version
	// Sum is of the content. It decides between contents of one version: a node
	// that lost its memory while it was cut off may give a version twice.
	Sum uint64
}

// Compare orders stamps of one name; negative: s is the earlier one.
func (s Stamp[N, F]) Compare(t Stamp[N, F]) int {
	return cmp.Or(s.Version.Compare(t.Version), cmp.Compare(s.Sum, t.Sum))
}

// Hash returns a hash of a stamp that is suitable for a digest; see [New].
func Hash[N comparable, F Format[N]](s Stamp[N, F]) uint64 {
	var format F
	kind, key := format.Split(s.Name)
	b := make([]byte, 0, 128)
	for _, part := range []string{kind, key, s.Version.Node} {
		b = append(binary.AppendUvarint(b, uint64(len(part))), part...)
	}
	b = binary.LittleEndian.AppendUint64(b, s.Version.Count)
	b = binary.LittleEndian.AppendUint64(b, s.Sum)
	sum := sha256.Sum256(b)
	return binary.LittleEndian.Uint64(sum[:])
}

// Entry is the latest write of a name.
type Entry[N comparable, F Format[N]] struct {
	Name    N
	Version Version
	Body    []byte // nil in a tombstone
}

// Stamp is what the others compare.
func (e Entry[N, F]) Stamp() Stamp[N, F] { return Stamp[N, F]{e.Name, e.Version, e.sum()} }

// packed returns the entry as nodes send and store it.
func (e Entry[N, F]) packed() Entry[N, F] {
	var format F
	e.Body = format.Pack(e.Name, e.Body)
	return e
}

// unpacked reverses packed.
func (e Entry[N, F]) unpacked() Entry[N, F] {
	var format F
	e.Body = format.Unpack(e.Name, e.Body)
	return e
}

// size counts the packed body, because that is what the bounds on files and transfers apply to.
func (e Entry[N, F]) size() int { return keyLength[N, F](e.Name) + len(e.packed().Body) }

func keyLength[N comparable, F Format[N]](name N) int {
	var format F
	_, key := format.Split(name)
	return len(key)
}

// Share returns e with the memory of another entry wherever the two are equal, so that one copy is freed.
func Share[N comparable, F Format[N]](e, other Entry[N, F]) Entry[N, F] {
	var format F
	kind, key := format.Split(e.Name)
	otherKind, otherKey := format.Split(other.Name)
	if kind == otherKind {
		kind = otherKind
	}
	if key == otherKey {
		key = otherKey
	}
	e.Name = format.Join(kind, key)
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
func (e Entry[N, F]) sum() uint64 {
	if e.Body == nil {
		return 0
	}
	sum := sha256.Sum256(e.packed().Body)
	return binary.LittleEndian.Uint64(sum[:]) | 1
}

// ETag is the entry's entity tag; see [Stamp.ETag].
func (e Entry[N, F]) ETag() string { return e.Stamp().ETag() }

// ETag is the stamp as a strong entity tag, quotes included. The sum is in it because
// a version alone may be given to two contents; see [Stamp]. What would end a tag or
// a list of them is escaped.
func (s Stamp[N, F]) ETag() string {
	return fmt.Sprintf(`"%d-%s-%016x"`, s.Version.Count, url.PathEscape(s.Version.Node), s.Sum)
}

// Summary tells the maps of two nodes apart. Equal digests mean equal entries.
type Summary struct {
	Version uint64 // the highest Count
	Digest  uint64 // of the names and versions of all entries; 0: there are none
}
