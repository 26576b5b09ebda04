package rules

import (
	"bytes"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	nodelevel "github.com/ringlimit/ringlimit/internal/level"
)

// Versions that do not know a value leave out the whole tier that has it, and answer each request
// that names the tier with an error. So `durability: disk` travels from node to node, and lies in
// data directories, as sync with an escape, which no canonical body has: JSON reads both alike.
var (
	diskHere = []byte(`"durability":"disk"`)
	diskSent = []byte(`"durability":"\u0073ync"`)
)

// Pack converts a canonical body to the form that nodes send and store. Versions that do not support
// `durability: disk` read it as sync in that form.
func Pack(body []byte) []byte { return replace(body, diskHere, diskSent) }

// Unpack reverses [Pack].
func Unpack(packed []byte) []byte { return replace(packed, diskSent, diskHere) }

// replace returns body itself if there is nothing to replace, as in nearly all.
func replace(body, from, to []byte) []byte {
	if !bytes.Contains(body, from) {
		return body
	}
	return bytes.ReplaceAll(body, from, to)
}

// A tier or client with a packed field is sent and stored in its [OlderForm], which version 0.2.0 could read,
// followed by what that form lacks. That remainder is written in white space, which JSON ignores: two bits for
// each space, tab, carriage return or line feed. Data directories have this form and nodes compare its hashes,
// so it must never change or be extended.
const blanks = " \t\r\n"

// remainder is what the older form of an entity lacks.
type remainder struct {
	Fields []lostField `json:"f,omitempty"` // of the entity
	Rules  []lostRule  `json:"r,omitempty"`
}

// lostField is a field and its index in its object.
type lostField struct {
	At    int             `json:"i"`
	Key   string          `json:"k"`
	Value json.RawMessage `json:"v"`
}

// lostRule says how to restore the rule with this index.
type lostRule struct {
	At      int         `json:"i"`
	Omitted bool        `json:"o,omitempty"` // the older form lacks the whole rule
	Added   []string    `json:"a,omitempty"` // fields that the older form has added or changed
	Fields  []lostField `json:"f,omitempty"`
}

// PackEntity is like [Pack], but version 0.2.0 can also read the result if the entity has a [NewField].
// Versions that do not support `durability: async` read it as auto, and version 0.4.0 ignores a temporary
// override inside a permanent one.
func PackEntity(name EntityName, body []byte) []byte {
	body = nodelevel.DisguiseAsync(body) // first, because the remainder may have it too
	body = nodelevel.DisguiseTemporary(string(name.Kind), body)
	older, rest := splitOlder(name, body)
	if rest == nil {
		return Pack(body)
	}
	return appendBlanks(Pack(older), encode(rest))
}

// UnpackEntity reverses [PackEntity]. It ignores white space that PackEntity did not write.
func UnpackEntity(name EntityName, packed []byte) []byte {
	body := nodelevel.RevealAsync(joinPacked(name, packed))
	return nodelevel.RevealTemporary(string(name.Kind), body)
}

// joinPacked reverses the steps of [PackEntity] that follow the disguises.
func joinPacked(name EntityName, packed []byte) []byte {
	body := Unpack(packed)
	older := bytes.TrimRight(body, blanks)
	if len(older) == len(body) {
		return body
	}
	whole := joinOlder(older, readBlanks(body[len(older):]))
	if !bytes.Equal(PackEntity(name, whole), packed) {
		return body
	}
	return whole
}

// CheckPacked returns an *[Error] if version 0.2.0 could not read what PackEntity makes of a valid body.
func CheckPacked(name EntityName, body []byte) error {
	text := packedProblem(name, body, PackEntity(name, body))
	if text == "" {
		return nil
	}
	return newError([]Problem{{File: name.label(), Line: 1, Column: 1, Text: text}})
}

// packedProblem says why version 0.2.0 could not read the packed form of a valid body, or returns "".
func packedProblem(name EntityName, body, packed []byte) string {
	const intro = "must also be stored in a form that version 0.2.0 can read"
	switch {
	case len(bytes.TrimRight(packed, blanks)) == len(packed): // it has no remainder
		return ""
	case len(packed) > name.maxBytes():
		return fmt.Sprintf("%s, which would be %d bytes long; at most %d are allowed, so use fewer rules or overrides", intro, len(packed), name.maxBytes())
	case !bytes.Contains(body, []byte(`"always":`)) && !bytes.Contains(body, []byte(byEveryoneJSON)): // its older form only lacks fields
		return ""
	}
	_, problems := compileBody(name, packed, false)
	if len(problems) == 0 {
		return ""
	}
	return fmt.Sprintf("%s; use fewer rules with always: true or by: [everyone], because in that form %s %s", intro, problems[0].Field, problems[0].Text)
}

// appendBlanks appends data as white space.
func appendBlanks(dst, data []byte) []byte {
	for _, b := range data {
		dst = append(dst, blanks[b>>6], blanks[b>>4&3], blanks[b>>2&3], blanks[b&3])
	}
	return dst
}

// readBlanks reverses appendBlanks.
func readBlanks(text []byte) []byte {
	data := make([]byte, (len(text)+3)/4)
	for i, c := range text {
		data[i/4] = data[i/4]<<2 | byte(strings.IndexByte(blanks, c)&3)
	}
	return data
}

// splitOlder returns the older form of a canonical body and its remainder, or the body and nil.
func splitOlder(name EntityName, body []byte) ([]byte, *remainder) {
	fields, rules, ok := splitBody(name, body)
	if !ok {
		return body, nil
	}
	olderFields := fields.without(packedClientFields)
	rest := &remainder{Fields: lostFields(fields, olderFields)}
	kept := []jsonObject{}
	for i, older := range olderRules(name, rules) {
		lost := lostRule{At: i, Omitted: older == nil, Fields: lostFields(rules[i], older)}
		for _, f := range lostFields(older, rules[i]) {
			lost.Added = append(lost.Added, f.Key)
		}
		if len(lost.Fields) > 0 {
			rest.Rules = append(rest.Rules, lost)
		}
		if older != nil {
			kept = append(kept, older)
		}
	}
	if len(rest.Fields)+len(rest.Rules) == 0 {
		return body, nil
	}
	return encode(olderFields.with("rules", string(encode(kept)))), rest
}

// lostFields returns the fields of from that to lacks, or has with another value.
func lostFields(from, to jsonObject) (lost []lostField) {
	for i, f := range from {
		if to.get(f.key) != string(f.value) {
			lost = append(lost, lostField{i, f.key, f.value})
		}
	}
	return lost
}

// joinOlder reverses splitOlder. It returns nil if the encoded remainder does not fit the older form.
func joinOlder(older, encoded []byte) []byte {
	var (
		rest   remainder
		fields jsonObject
		rules  []jsonObject
	)
	if json.Unmarshal(encoded, &rest) != nil || json.Unmarshal(older, &fields) != nil || json.Unmarshal([]byte(fields.get("rules")), &rules) != nil {
		return nil
	}
	if len(rest.Rules) > MaxRules {
		return nil
	}
	for _, lost := range rest.Rules {
		if lost.Omitted && 0 <= lost.At && lost.At <= len(rules) {
			rules = slices.Insert(rules, lost.At, nil)
		}
		if lost.At < 0 || lost.At >= len(rules) {
			return nil
		}
		rules[lost.At] = rules[lost.At].without(lost.Added).restore(lost.Fields)
	}
	return encode(fields.with("rules", string(encode(rules))).restore(rest.Fields))
}

// restore inserts the fields at their places.
func (o jsonObject) restore(lost []lostField) jsonObject {
	for _, f := range lost {
		o = slices.Insert(o, min(max(f.At, 0), len(o)), jsonField{f.Key, f.Value})
	}
	return o
}
