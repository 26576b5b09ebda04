// Package replicated is a map in which the last write of each name wins. Maps that have merged the same entries
// are equal, in whatever order the entries arrived and however often. A deleted name stays as a tombstone, which is
// an entry without a body, until the caller drops it.
//
// A [Map] keeps a digest of its entries, so that two nodes can tell whether they agree, and a journal of its latest
// changes, so that a node can send another only what it lacks. A [File] keeps a Map on disk.
//
// The package does not know what the entries mean. Its types have two parameters: N is the type of the names, and F
// is a [Format] that says how names and bodies are stored. Nothing here is safe for concurrent use.
package replicated

// Format says how names of type N and their bodies are stored and sent. Its methods are called on the zero value.
// It is a type parameter so that an [Entry] can compute its stamp without carrying anything besides its own data.
type Format[N any] interface {
	// Split returns the two parts of a name. Many names share a kind, and a Map stores each kind only once.
	Split(name N) (kind, key string)
	// Join reverses Split.
	Join(kind, key string) N
	// Pack returns a body in the form that is stored, sent, hashed and counted. It returns nil for nil.
	Pack(name N, body []byte) []byte
	// Unpack reverses Pack. Both functions return a body unchanged if it already has the form that they produce.
	Unpack(name N, packed []byte) []byte
}
