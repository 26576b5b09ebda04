package counter

import (
	"bytes"
	"encoding/binary"
)

const (
	// AnyAlias begins the name of every [Alias].
	AnyAlias = "\x00\x00alias"
	// CurrentAlias is the prefix of a record that needs no conversion.
	CurrentAlias = AnyAlias + "C"
	// LegacyAlias is the prefix of a record whose counter has a credential in its legacy name.
	LegacyAlias = AnyAlias + "L"
	// LostAlias begins the record of an alias without a counter.
	LostAlias = CurrentAlias + "\x00"
)

// An Alias is what the name of a record of package search says about another counter. The name has a prefix, three
// parts, and two varints.
type Alias struct {
	Counter        Name
	Client, Label  string
	Limit, Seconds int64
}

// Name returns the name of the record.
func (a Alias) Name() Name {
	name := AppendPart([]byte(CurrentAlias), []byte(a.Counter.Unmarked()))
	name = AppendPart(name, a.Client)
	name = AppendPart(name, a.Label)
	name = binary.AppendVarint(name, a.Limit)
	return binary.AppendVarint(name, a.Seconds)
}

// Alias reverses [Alias.Name], except for the Seconds. It returns false for any other name.
func (n Name) Alias() (Alias, bool) {
	if !bytes.HasPrefix(n, []byte(CurrentAlias)) && !n.IsLegacyAlias() {
		return Alias{}, false
	}
	counter, rest := cutPart(n[len(CurrentAlias):])
	client, rest := cutPart(rest)
	label, rest := cutPart(rest)
	nominal, size := binary.Varint(rest)
	return Alias{Counter: counter, Client: string(client), Label: string(label), Limit: nominal}, size > 0
}

// IsAlias reports whether n is the name of a record.
func (n Name) IsAlias() bool { return bytes.HasPrefix(n, []byte(AnyAlias)) }

// IsLegacyAlias reports whether n is the name of a record that has to be converted with its counter.
func (n Name) IsLegacyAlias() bool { return bytes.HasPrefix(n, []byte(LegacyAlias)) }

// ConvertAlias returns the name that such a record has after the conversion. The function spell converts its counter.
func (n Name) ConvertAlias(spell func(Name) Name) Name {
	counter, rest := cutPart(n[len(LegacyAlias):])
	converted := AppendPart([]byte(CurrentAlias), []byte(spell(counter).Unmarked()))
	return append(converted, rest...)
}
