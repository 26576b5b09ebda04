package upgrade

import (
	"encoding/json"
	"slices"
	"strings"

	"github.com/ringlimit/ringlimit/internal/rules/schema"
)

// A tier or client with a packed field is sent and stored in its older form, which version 0.2.0 could read,
// followed by what that form lacks. That remainder is written in white space, which JSON ignores: two bits for
// each space, tab, carriage return or line feed. Data directories have this form and nodes compare its hashes,
// so it must never change or be extended.
const blanks = " \t\r\n"

// maxRules is the most rules that a remainder may restore. It bounds the work that a damaged body can cause.
const maxRules = 1_000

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
func splitOlder(name schema.EntityName, body []byte) ([]byte, *remainder) {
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
	if len(rest.Rules) > maxRules {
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
