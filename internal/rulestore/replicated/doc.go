// Package replicated is a map in which the last write of each name wins. Maps that have merged the same entries
// are equal, in whatever order the entries arrived and however often. A deleted name stays as a tombstone, which is
// an entry without a body, until the caller drops it.
//
// A [Map] keeps a digest of its entries, so that two nodes can tell whether they agree, and a journal of its latest
// changes, so that a node can send another only what it lacks. A [File] keeps a Map on disk.
//
// The package does not know what the entries mean. Its types have a parameter F, which is a [Format] that says
// how bodies are stored. Nothing here is safe for concurrent use.
package replicated

import "github.com/ringlimit/ringlimit/internal/rules/schema"

// Format says how bodies are stored and sent. Its methods are called on the zero value.
// It is a type parameter so that an [Entry] can compute its stamp without carrying anything besides its own data.
type Format interface {
	// Pack returns a body in the form that is stored, sent, hashed and counted. It returns nil for nil.
	Pack(name schema.EntityName, body []byte) []byte
	// Unpack reverses Pack. Both functions return a body unchanged if it already has the form that they produce.
	Unpack(name schema.EntityName, packed []byte) []byte
}
