package rulebook

import (
	"bytes"
	"fmt"

	"github.com/ringlimit/ringlimit/internal/advice/diff"
	"github.com/ringlimit/ringlimit/internal/customer/hiding"
	"github.com/ringlimit/ringlimit/internal/rules"
)

// A rule file has keys where the cluster may have their hashes.

// Compare returns the changes from the cluster's rules to those of a file. They name keys as the file does.
func (b *Book) Compare(file *rules.Set) []diff.Change { return diff.Sets(b.namedAsIn(file), file) }

// namedAsIn returns the cluster's rules with the keys of a file in the place of their hashes, so that the two can be
// compared. The result has no key that is neither in the file nor readable in the cluster's rules.
func (b *Book) namedAsIn(file *rules.Set) *rules.Set {
	set := b.cfg.Rules.Shared()
	bodies := map[rules.EntityName][]byte{}
	for name := range file.Entities() {
		hashed, body, found := findHashed(set, file, name)
		if !found {
			continue
		}
		if saysSecret(file, name) {
			body = withSecretField(body, true)
		}
		bodies[hashed] = nil
		bodies[name] = body
	}
	set, _ = set.WithHiding(nil).WithLenient(bodies) // without its policy, the set's messages name keys as the file does
	return set
}

// findHashed returns the name under which set has an entity of a file, if that name has a hash of the entity's key.
// In the returned body, the key takes the place of the hash.
func findHashed(set, file *rules.Set, name rules.EntityName) (hashed rules.EntityName, body []byte, found bool) {
	inFile, _ := file.Entity(name)
	key := hiding.KeyOf(name, inFile)
	for _, hash := range set.Keys().Aliases(key) {
		hashed, _ = hiding.Entity(name, inFile, always(hash))
		body, found = set.Entity(hashed)
		if _, fileHasBoth := file.Entity(hashed); found && !fileHasBoth {
			_, body = hiding.Entity(hashed, body, always(key))
			return hashed, body, true
		}
	}
	return hashed, nil, false
}

func always(name string) hiding.Func {
	return func(string) string { return name }
}

// saysSecret reports whether a client or a list entry has secret: true.
func saysSecret(file *rules.Set, name rules.EntityName) bool {
	entry, _ := file.Lists().Entry(name)
	client, _ := file.DescribeCustomer(name)
	return entry.Secret || client.Secret
}

// withSecretField adds the field secret to a body that lacks it.
func withSecretField(body []byte, secret bool) []byte {
	return fmt.Appendf(nil, `{"secret":%t,%s`, secret, bytes.TrimPrefix(body, []byte("{")))
}

// RequestBody returns the body that writes an entity of a file. Unlike the canonical body, it has secret: false.
func RequestBody(file *rules.Set, name rules.EntityName) []byte {
	body, _ := file.Entity(name)
	if key := hiding.KeyOf(name, body); key != "" && file.IsPublic(key) && !saysSecret(file, name) {
		return withSecretField(body, false)
	}
	return body
}

// labelOf names an entity of a file for messages, without revealing a secret key.
func labelOf(file *rules.Set, name rules.EntityName) string {
	if saysSecret(file, name) {
		name.Name = "(secret)"
	}
	return name.String()
}
