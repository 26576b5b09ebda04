package live

import (
	"crypto/sha256"
	"encoding/hex"

	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/rulestore/replicated"
	"github.com/ringlimit/ringlimit/internal/upgrade"
)

// Version orders the writes of an entity: by Count, then by Node. Its fields are:
//
//	Count uint64
//	Node  string
//
// Count is a Lamport count. Each write takes one more than the highest count that its node has seen in any entity, or
// more if a node cannot be reached (see order.go). The initial rules have the count 0, so that any write is later.
//
// Node is the node that made the write. For the count 0 it is a hash of the content instead, so that nodes that begin
// with equal files have equal entries.
//
// The method Compare(w Version) int returns a negative number if the version is earlier than w.
type Version = replicated.Version

// Stamp is an entry without its content. Its fields are:
//
//	Name    rules.EntityName
//	Version Version
//	Sum     uint64 // a hash of the body; 0 for a tombstone
//
// Sum decides between two contents with the same version, because a node that lost its memory while it was cut off may
// use a version twice. The methods are:
//
//	Compare(t Stamp) int // orders the stamps of one entity; negative if the stamp is earlier than t
//	ETag() string        // the stamp as a strong entity tag, including the quotes
//	Check() error        // fails if no store could have written the name or version; unknown kinds are valid
type Stamp = replicated.Stamp[rules.EntityName, entryFormat]

// Entry is the latest write of an entity. Its fields are:
//
//	Name    rules.EntityName
//	Version Version
//	Body    []byte // canonical JSON; nil if the entity is deleted
//
// Its methods are:
//
//	Stamp() Stamp // what nodes compare
//	ETag() string // the entity tag of the stamp
//	Check() error // fails if no store could have written the entry
type Entry = replicated.Entry[rules.EntityName, entryFormat]

// Summary tells the rules of two nodes apart. Equal digests mean equal entries. Its fields are:
//
//	Version uint64 // the highest Count
//	Digest  uint64 // of the names and versions of all entries; 0 if there are none
type Summary = replicated.Summary

type (
	entryMap  = replicated.Map[rules.EntityName, entryFormat]
	entryFile = replicated.File[rules.EntityName, entryFormat]
	stored    = replicated.Stored[rules.EntityName, entryFormat]
)

// entryFormat is the [replicated.Format] of entities and records.
type entryFormat struct{}

func (entryFormat) Split(name rules.EntityName) (kind, key string) {
	return string(name.Kind), name.Name
}

func (entryFormat) Join(kind, key string) rules.EntityName {
	return rules.EntityName{Kind: rules.EntityKind(kind), Name: key}
}

func (entryFormat) Pack(name rules.EntityName, body []byte) []byte {
	return upgrade.Pack(name, body)
}

func (entryFormat) Unpack(name rules.EntityName, packed []byte) []byte {
	return upgrade.Unpack(name, packed)
}

// digestPart returns an entry's part in a store's digest.
func digestPart(s Stamp) uint64 {
	hash := replicated.Hash(s)
	if about, _ := recorded(s.Name); isTable(about) && s.Sum != 0 {
		return ^hash // as in version 0.4.0, because members with the same entries must have the same digest
	}
	return hash
}

// initialEntry is the entry of an entity of the initial rules; body is its canonical one.
func initialEntry(name rules.EntityName, body []byte) Entry {
	sum := sha256.Sum256(body)
	return Entry{Name: name, Version: Version{Node: hex.EncodeToString(sum[:8])}, Body: body}
}
