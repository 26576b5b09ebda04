package rules

import (
	"bytes"
	"slices"
)

const pausePart = "\x05pause"

// Pause returns the name of the counter that records for how long waiters must keep from the winner's counter.
func (w *Winner) Pause() []byte { return append(slices.Clip(w.Counter), pausePart...) }

// isPause reports whether name, which c was read from, is the result of [Winner.Pause].
func (c *Counted) isPause(name []byte) bool {
	return c.IsBlock && bytes.HasSuffix(name, []byte(pausePart))
}
