package batch

import (
	"math"
	"sync"
	"time"
)

// Bounds on a frame. One that has calls takes no more beyond MaxBytes; a single call may be
// longer.
const (
	MaxCalls = 512
	MaxBytes = 16 << 10
)

// MaxUnread is how many frames may be on their way that the other side has not read. One
// leaves the wire idle while the other side is at work; more than two only make the frames
// smaller.
const MaxUnread = 2

// Frame is a message of many calls.
type Frame struct {
	ID       uint64        // counts from 1 on each stream
	Patience time.Duration // for how long the most patient caller still waits
	Bytes    []byte        // of the calls, one after the other

	ends []int // where each of them ends
}

// Len is how many calls there are.
func (f *Frame) Len() int { return len(f.ends) }

// Call is the i-th call.
func (f *Frame) Call(i int) []byte {
	from := 0
	if i > 0 {
		from = f.ends[i-1]
	}
	return f.Bytes[from:f.ends[i]]
}

// slot is where the answer to one call goes.
type slot struct {
	inbox    *Inbox // nil: nobody waits for it any more
	index    int
	deadline int64
	remindAt int64 // 0: no reminder, or it has been given
	charged  bool  // see Reply.Charged
}

// due is when the slot has to be looked at next.
func (s *slot) due() int64 {
	if s.remindAt == 0 {
		return s.deadline
	}
	return min(s.remindAt, s.deadline)
}

// callers are those of one frame. They are in the batcher's queue, or in flight.
type callers struct {
	frame    *Frame // until it is sent: the sender has it then
	slots    []slot // in the order of the calls
	groups   int    // how many times calls were added together; see Entry.Reserve
	left     int    // how many slots have no answer
	earliest int64  // no slot is due before it
	latest   int64  // no deadline is after it
}

// hasRoom says whether so many more calls fit, of so many bytes together.
func (c *callers) hasRoom(calls, bytes int) bool {
	return len(c.slots)+calls <= MaxCalls && len(c.frame.Bytes)+bytes <= MaxBytes
}

// add takes the bytes of the frame with those of the call appended.
func (c *callers) add(s slot, bytes []byte) {
	c.frame.Bytes = bytes
	c.frame.ends = append(c.frame.ends, len(bytes))
	c.slots = append(c.slots, s)
	c.left++
	c.earliest = min(c.earliest, s.due())
	c.latest = max(c.latest, s.deadline)
}

// take empties a slot, and returns what was in it.
func (c *callers) take(i int) slot {
	s := c.slots[i]
	if s.inbox != nil {
		c.slots[i] = slot{}
		c.left--
	}
	return s
}

// expire answers the calls whose deadline has passed, and returns how many. It also gives the
// reminders that are due.
func (c *callers) expire(now int64, why func(i int) error) (n int) {
	if now < c.earliest {
		return 0
	}
	c.earliest = math.MaxInt64
	for i := range c.slots {
		switch s := &c.slots[i]; {
		case s.inbox == nil:
		case s.deadline <= now:
			err := why(i)
			c.take(i).fail(err)
			n++
		default:
			s.remindIfDue(now)
			c.earliest = min(c.earliest, s.due())
		}
	}
	return n
}

// fail answers all calls that have no answer, and returns how many.
func (c *callers) fail(why func(i int) error) (n int) {
	for i := range c.slots {
		if s := c.take(i); s.inbox != nil {
			s.fail(why(i))
			n++
		}
	}
	return n
}

func (s *slot) remindIfDue(now int64) {
	if s.remindAt != 0 && s.remindAt <= now {
		s.remindAt = 0
		s.inbox.wake()
	}
}

func (s slot) fail(why error) {
	s.inbox.Put(s.index, &Answer{Err: why})
	s.inbox.Ring()
}

// cut takes the calls that nobody waits for out of the frame, and returns how many bytes
// those were.
func (c *callers) cut() (bytes int) {
	f := c.frame
	was := len(f.Bytes)
	slots, ends, packed, from := c.slots[:0], f.ends[:0], f.Bytes[:0], 0
	for i, end := range f.ends {
		if c.slots[i].inbox != nil {
			packed = append(packed, f.Bytes[from:end]...)
			slots, ends = append(slots, c.slots[i]), append(ends, len(packed))
		}
		from = end
	}
	clear(c.slots[len(slots):])
	c.slots, f.ends, f.Bytes = slots, ends, packed
	if len(packed) < was {
		c.groups = min(1, len(slots)) // the true number is unknown, and a number that is too low only sends a frame earlier
	}
	return was - len(packed)
}

// pool has callers and frames that were used.
type pool struct{ callers, frames sync.Pool }

func (p *pool) get() *callers {
	c, ok := p.callers.Get().(*callers)
	if !ok {
		c = &callers{slots: make([]slot, 0, 64)}
	}
	c.frame, ok = p.frames.Get().(*Frame)
	if !ok {
		c.frame = &Frame{Bytes: make([]byte, 0, 4<<10), ends: make([]int, 0, 64)}
	}
	c.earliest, c.latest = math.MaxInt64, math.MinInt64
	return c
}

func (p *pool) put(c *callers) {
	if c.frame != nil {
		p.putFrame(c.frame)
	}
	clear(c.slots)
	*c = callers{slots: c.slots[:0]}
	p.callers.Put(c)
}

// putFrame does not keep one that was long.
func (p *pool) putFrame(f *Frame) {
	if cap(f.Bytes) <= 2*MaxBytes {
		*f = Frame{Bytes: f.Bytes[:0], ends: f.ends[:0]}
		p.frames.Put(f)
	}
}
