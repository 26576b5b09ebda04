package main

import (
	"bytes"
	"io"

	"github.com/ringlimit/ringlimit/internal/customer/hiding"
	"github.com/ringlimit/ringlimit/internal/rules"
)

// answerAsTyped makes the text output name an entity's key as the operator has typed it, although the node answers with
// the key's hidden name. JSON output keeps the name under which the entity is stored.
func (c *command) answerAsTyped(name rules.EntityName) {
	key := hiding.KeyOf(name, nil)
	if c.out.format != textFormat || !hiding.IsReadable(key) {
		return
	}
	hidden := []byte(hiding.Key(key))
	c.out.w = replacingWriter{c.out.w, hidden, []byte(key)}
	c.stderr = replacingWriter{c.stderr, hidden, []byte(key)}
}

// replacingWriter replaces a text within each write.
type replacingWriter struct {
	to       io.Writer
	old, new []byte
}

// Write implements io.Writer.
func (w replacingWriter) Write(p []byte) (int, error) {
	if _, err := w.to.Write(bytes.ReplaceAll(p, w.old, w.new)); err != nil {
		return 0, err
	}
	return len(p), nil
}
