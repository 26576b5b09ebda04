package backup

import (
	"bufio"
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"hash"
	"io"
	"strings"
)

// frameReader splits a backup into frames, and checks its first line and its checksum.
type frameReader struct {
	from *bufio.Reader
	sum  hash.Hash
}

func newFrameReader(from io.Reader) (*frameReader, error) {
	const maxLine = len(formatPrefix) + 10
	r := &frameReader{from: bufio.NewReaderSize(from, 64<<10), sum: sha256.New()}
	start, err := r.from.Peek(maxLine)
	if err != nil && err != io.EOF {
		return nil, readError(err)
	}
	line, _, complete := bytes.Cut(start, []byte("\n"))
	switch {
	case !complete || !bytes.HasPrefix(line, []byte(formatPrefix)):
		return nil, &FileError{"the file is not a backup: it does not begin with the line " + Format}
	case string(line) != Format:
		return nil, &FileError{fmt.Sprintf("the backup has the format %q, but this version reads only %s; use a later version", line, Format)}
	}
	_, err = io.CopyN(r.sum, r.from, int64(len(line))+1)
	return r, err
}

// next returns the next frame. It returns io.EOF in place of the last frame if the checksum is right.
func (r *frameReader) next() (kind byte, content []byte, err error) {
	var head [frameHead]byte
	if _, err := io.ReadFull(r.from, head[:]); err != nil {
		return 0, nil, readError(err)
	}
	// Without these checks, a run of zeros would be read as millions of empty frames.
	if head[0] < 'A' || head[0] > 'Z' {
		return 0, nil, damaged("it has a part of an unknown kind")
	}
	size := binary.LittleEndian.Uint32(head[1:])
	if size == 0 || size > maxFrame {
		return 0, nil, damaged("one of its parts has an invalid length")
	}
	content = make([]byte, size)
	if _, err := io.ReadFull(r.from, content); err != nil {
		return 0, nil, readError(err)
	}
	switch head[0] {
	case endFrame:
		return 0, nil, r.end(content)
	case failureFrame:
		return 0, nil, &FileError{fmt.Sprintf("the node could not finish the backup: %.500q", content)}
	}
	r.sum.Write(head[:])
	r.sum.Write(content)
	return head[0], content, nil
}

func (r *frameReader) end(checksum []byte) error {
	if !bytes.Equal(checksum, r.sum.Sum(nil)) {
		return damaged("its checksum is wrong")
	}
	if _, err := r.from.ReadByte(); err != nil {
		return err
	}
	return damaged("it has data after its end")
}

func readError(err error) error {
	if errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
		return damaged("it is truncated")
	}
	return err
}

// CheckSum reads a backup to its end, and checks its format and its checksum. It does not look at rules or counters,
// so it also accepts those that only a later version knows. If the backup is partial, it returns the reason.
func CheckSum(from io.Reader) (partial string, err error) {
	r, err := newFrameReader(from)
	if err != nil {
		return "", err
	}
	for {
		kind, content, err := r.next()
		if err == io.EOF {
			return partial, nil
		}
		if err != nil {
			return "", err
		}
		if kind == partialFrame {
			partial = reasonIn(content)
		}
	}
}

// reasonIn returns the content of a partialFrame as text of a bounded length.
func reasonIn(content []byte) string {
	return strings.ToValidUTF8(string(content[:min(len(content), maxReason)]), "?")
}
