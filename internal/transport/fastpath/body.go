package fastpath

import (
	"bufio"
	"io"
	"net/http"
)

// A body reads the body of the current request, whose length is known, from the connection.
type body struct {
	in   *bufio.Reader
	left int64
}

// reset returns the body of a new request.
func (b *body) reset(length int64) io.ReadCloser {
	b.left = length
	if length == 0 {
		return http.NoBody
	}
	return b
}

func (b *body) Read(p []byte) (int, error) {
	if b.left == 0 {
		return 0, io.EOF
	}
	n, err := b.in.Read(p[:min(int64(len(p)), b.left)])
	b.left -= int64(n)
	if b.left == 0 {
		return n, io.EOF
	}
	if err == io.EOF {
		err = io.ErrUnexpectedEOF
	}
	return n, err
}

func (*body) Close() error { return nil }

// discard skips the rest of the body, and reports whether the next request can be read.
func (b *body) discard() bool {
	if b.left >= maxDiscardBytes {
		return false
	}
	n, err := b.in.Discard(int(b.left))
	b.left -= int64(n)
	return err == nil
}
