package countername

import "bytes"

// The name of an alias's record, which package search describes, has a prefix and then the name of another counter.

const (
	// AnyAlias begins the name of every record. No rule names a counter like this: it stands for a client without an id.
	AnyAlias = "\x00\x00alias"
	// CurrentAlias is the prefix of a record that needs no conversion.
	CurrentAlias = AnyAlias + "C"
	// LegacyAlias is the prefix of a record whose counter has a credential in its legacy name.
	LegacyAlias = AnyAlias + "L"
)

// IsAlias reports whether a name is that of a record.
func IsAlias(name []byte) bool { return bytes.HasPrefix(name, []byte(AnyAlias)) }

// IsLegacyAlias reports whether a name is that of a record which has to be converted with its counter.
func IsLegacyAlias(name []byte) bool { return bytes.HasPrefix(name, []byte(LegacyAlias)) }

// ConvertAlias returns the name that such a record has after the conversion. The function spell converts its counter.
func ConvertAlias(name []byte, spell func(counter []byte) []byte) []byte {
	counter, rest := CutPart(name[len(LegacyAlias):])
	return appendParts(nil, []byte(CurrentAlias), Unmarked(spell(counter)), rest)
}
