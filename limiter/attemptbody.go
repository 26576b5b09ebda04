package limiter

import "io"

// An attemptBody is the body of a response. It tells the attempt of its end.
type attemptBody struct {
	body    io.ReadCloser
	attempt *attempt
	isAtEOF bool
}

type halfCloser interface {
	io.Writer
	CloseWrite() error
}

// newAttemptBody keeps the methods that a body has after a switch of protocols.
func newAttemptBody(body io.ReadCloser, a *attempt) io.ReadCloser {
	watched := &attemptBody{body: body, attempt: a}
	switch body := body.(type) {
	case halfCloser:
		return struct {
			*attemptBody
			halfCloser
		}{watched, body}
	case io.Writer:
		return struct {
			*attemptBody
			io.Writer
		}{watched, body}
	}
	return watched
}

// Read never returns io.EOF together with data. A caller that buffers a stream then gets io.EOF only after it has handled, and
// reported the cost of, each event.
func (b *attemptBody) Read(p []byte) (n int, err error) {
	err = io.EOF
	if !b.isAtEOF {
		n, err = b.body.Read(p)
	}
	if n > 0 && err == io.EOF {
		b.isAtEOF = true
		b.attempt.end()
		return n, nil
	}
	if err != nil {
		b.attempt.noteRead()
	}
	return n, err
}

func (b *attemptBody) Close() error {
	defer b.attempt.close()
	return b.body.Close()
}
