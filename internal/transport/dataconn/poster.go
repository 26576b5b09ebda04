package dataconn

// MaxPost is the largest message that can be posted without making a Stream's Send wait.
const MaxPost = 64 << 10

// A Poster sends messages on a data connection without ever waiting for the other side. So a goroutine
// may use it while it holds a lock, and need not wake another goroutine to do the writing. Its methods
// are safe for concurrent use, also with the connection's Send.
type Poster interface {
	// Ready reports whether the other side keeps up. If it does not, the caller must not post.
	Ready() bool
	// Post sends a message, and keeps no reference to it. If the connection has failed, the message
	// is lost, and the connection's reader learns why.
	Post(message []byte)
	// Delay keeps a message until the next one is sent, so that the two share a write. It returns
	// false, and does nothing, if it already keeps a message.
	Delay(message []byte) bool
	// Flush sends the message that Delay has kept, if any.
	Flush()
}

// PosterOf returns a Poster for m, or nil if m cannot be written without waiting, as when gRPC carries
// the messages.
func PosterOf(m Messages) Poster {
	if s, ok := m.(*Stream); ok && s.data != nil {
		m = s.data
	}
	if c, ok := m.(*Conn); ok && c.backlog != nil {
		return poster{c}
	}
	return nil
}

type poster struct{ conn *Conn }

func (p poster) Ready() bool { return p.conn.backlog.Empty() }

func (p poster) Post(message []byte) { _ = p.conn.write(message) }

func (p poster) Delay(message []byte) bool {
	c := p.conn
	c.writing.Lock()
	defer c.writing.Unlock()
	if len(c.out) > 0 {
		return false
	}
	c.out = appendMessage(c.out, message)
	return true
}

func (p poster) Flush() {
	c := p.conn
	c.writing.Lock()
	defer c.writing.Unlock()
	if len(c.out) > 0 {
		_ = c.flush()
	}
}
