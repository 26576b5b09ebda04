package live

import (
	"crypto/sha256"
	"encoding/hex"

	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/rulestore/replicated"
	"github.com/ringlimit/ringlimit/internal/upgrade"
)

// The types of package replicated, for entities and records. The body of an entity is its canonical JSON.
type (
	Version = replicated.Version
	Stamp   = replicated.Stamp[entryFormat]
	Entry   = replicated.Entry[entryFormat]
	Summary = replicated.Summary

	entryMap  = replicated.Map[entryFormat]
	entryFile = replicated.File[entryFormat]
	stored    = replicated.Stored[entryFormat]
)

// entryFormat is the [replicated.Format] of entities and records.
type entryFormat struct{}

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
