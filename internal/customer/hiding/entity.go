package hiding

import (
	"encoding/json"
	"strings"

	"github.com/ringlimit/ringlimit/internal/rules/schema"
)

// A Func returns the name that takes the place of a key, which may be the key itself. It returns "" for "".
type Func func(key string) string

// KeyOf returns the key that a client, a raise or an entry of blocked or exempt names, or "". The body may be nil. It
// is needed only for an entity that is stored under the digest of a long name.
func KeyOf(name schema.EntityName, body []byte) string {
	switch {
	case name.Kind == schema.ClientEntity:
		return name.Name
	case !name.Kind.IsList() && name.Kind != schema.RaiseEntity:
		return ""
	case strings.HasPrefix(name.Name, schema.DigestPrefix):
		var named struct{ Client string }
		_ = json.Unmarshal(body, &named) // a body that cannot be read has no effect
		return named.Client
	}
	return schema.ClientInName(name.Name)
}

// Entity returns the name and the canonical body of an entity with its key replaced. See [KeyOf] for the arguments.
func Entity(name schema.EntityName, body []byte, hide Func) (schema.EntityName, []byte) {
	key := KeyOf(name, body)
	hidden := hide(key)
	if hidden == key {
		return name, body
	}
	var raise schema.Raise
	var listed schema.ListEntry
	switch {
	case name.Kind == schema.ClientEntity:
		name.Name = hidden
	case name.Kind == schema.RaiseEntity && json.Unmarshal(body, &raise) == nil:
		raise.Client = hidden
		return raise.Entity()
	case name.Kind.IsList() && json.Unmarshal(body, &listed) == nil:
		listed.Client = hidden
		return listed.Entity(name.Kind)
	default:
		name.Name = schema.NameWithClient(name.Name, hidden)
	}
	return name, body
}
