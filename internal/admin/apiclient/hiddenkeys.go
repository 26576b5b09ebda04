package apiclient

import (
	"bytes"
	"fmt"

	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/rules/hiding"
)

// withKeysOf returns a node's rules with the keys that a file has in the place of their hidden names.
func withKeysOf(file, set *rules.Set) *rules.Set {
	bodies := map[rules.EntityName][]byte{}
	for name, inFile := range file.Entities() {
		hidden, _ := hiding.Entity(name, inFile, hiding.Key)
		body, isHidden := set.Entity(hidden)
		if !isHidden || hidden == name {
			continue
		}
		_, body = hiding.Entity(hidden, body, func(string) string { return hiding.KeyOf(name, inFile) })
		if saysSecret(file, name) {
			body = withSecret(body, true)
		}
		bodies[hidden] = nil
		bodies[name] = body
	}
	set, _ = set.WithLenient(bodies)
	return set
}

// saysSecret reports whether a client or a list entry has secret: true.
func saysSecret(file *rules.Set, name rules.EntityName) bool {
	entry, _ := file.ListEntry(name)
	client, _ := rules.CustomerOf(file, name)
	return entry.Secret || client.Secret
}

// withSecret adds the field secret to a body that lacks it.
func withSecret(body []byte, secret bool) []byte {
	return fmt.Appendf(nil, `{"secret":%t,%s`, secret, bytes.TrimPrefix(body, []byte("{")))
}
