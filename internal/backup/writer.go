package backup

import (
	"bufio"
	"crypto/sha256"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"hash"
	"io"

	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/upgrade"
)

// Writer writes a backup. Call Rule for all rules, then Counters for all counters, and then Finish or Fail.
type Writer struct {
	to      *bufio.Writer // keeps the first error, and returns it from all later calls
	sum     hash.Hash
	written int // how many bytes were passed to the buffer
}

// NewWriter begins a backup.
func NewWriter(to io.Writer, h Header) (*Writer, error) {
	header, err := json.Marshal(h)
	if err != nil {
		return nil, err
	}
	w := &Writer{to: bufio.NewWriterSize(to, 64<<10), sum: sha256.New()}
	if err := w.write([]byte(Format + "\n")); err != nil {
		return nil, err
	}
	return w, w.frame(headerFrame, header)
}

// Rule writes an item of the rules, such as a tier or a ban.
func (w *Writer) Rule(name rules.EntityName, body []byte) error {
	content := appendField(nil, name.Kind)
	content = appendField(content, name.Name)
	return w.frame(ruleFrame, append(content, upgrade.DisguiseAsync(body)...))
}

// Counters writes some counters.
func (w *Writer) Counters(b Block) error {
	for encoded := range b.Encode() {
		if err := w.frame(countersFrame, encoded); err != nil {
			return err
		}
	}
	return nil
}

// MarkPartial records that counters may be missing, and why. Call it just before Finish.
func (w *Writer) MarkPartial(reason string) error { return w.frame(partialFrame, []byte(reason)) }

// Finish completes the backup.
func (w *Writer) Finish() error {
	if err := w.frame(endFrame, w.sum.Sum(nil)); err != nil {
		return err
	}
	return w.to.Flush()
}

// Fail ends the backup so that a reader refuses it and reports the reason. If nothing has left the buffer yet, it
// writes nothing, so that the caller can still answer with an error.
func (w *Writer) Fail(reason error) {
	if w.to.Buffered() == w.written {
		return
	}
	if w.frame(failureFrame, []byte(reason.Error())) == nil {
		_ = w.to.Flush() // without this frame the backup is truncated, and is refused too
	}
}

func (w *Writer) frame(kind byte, content []byte) error {
	if len(content) > maxFrame {
		return fmt.Errorf("a part of the backup has %d bytes; at most %d are allowed", len(content), maxFrame)
	}
	head := binary.LittleEndian.AppendUint32([]byte{kind}, uint32(len(content)))
	if err := w.write(head); err != nil {
		return err
	}
	return w.write(content)
}

func (w *Writer) write(b []byte) error {
	w.sum.Write(b)
	w.written += len(b)
	_, err := w.to.Write(b)
	return err
}
