package dataconn

import "sync"

// maxCorked is the largest message that a Cork keeps back. A larger message gains little from sharing a write.
const maxCorked = 4 << 10

// A Cork keeps posted messages back while a goroutine is about to send more on the same connections, so that
// each connection is written only once. The peer then needs only one read.
//
// A Cork keeps at most one message per connection. That message leaves with the next message of its connection,
// or with the next call of Remove by any goroutine. The zero value is ready to use, and is safe for concurrent use.
type Cork struct {
	mu       sync.Mutex
	inserted int
	kept     []Poster // may have a delayed message
}

// Insert starts keeping messages back. The caller must call Remove without waiting for anything in between.
func (c *Cork) Insert() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.inserted++
}

// Remove sends all messages that were kept back, even if another goroutine has also called Insert. Otherwise
// overlapping calls could delay a message for ever.
func (c *Cork) Remove() {
	c.mu.Lock()
	c.inserted--
	var room [4]Poster
	kept := append(room[:0], c.kept...)
	clear(c.kept)
	c.kept = c.kept[:0]
	c.mu.Unlock()
	for _, p := range kept {
		p.Flush()
	}
}

// Post posts a message on p, now or when the Cork is removed. A nil Cork keeps nothing back.
func (c *Cork) Post(p Poster, message []byte) {
	if c == nil || len(message) > maxCorked || !c.keep(p, message) {
		p.Post(message)
	}
}

func (c *Cork) keep(p Poster, message []byte) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.inserted == 0 || !p.Delay(message) {
		return false
	}
	c.kept = append(c.kept, p)
	return true
}
