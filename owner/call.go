package owner

import (
	"cmp"
	"errors"

	"github.com/zeebo/xxh3"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/counter"
	"github.com/ringlimit/ringlimit/internal/transport/batch"
	"github.com/ringlimit/ringlimit/limit"
)

// Call is a charge and where its counter lies.
type Call struct {
	ID        ID
	Partition int
	algorithm.Charge
	// Joined says, in a frame, that the call is decided together with the one
	// before it: see DecideFrame.
	Joined bool
	// Shadow says that a refusal of this call does not refuse its group.
	Shadow bool
	// Look says that this Peek is for on_failure: local. A table answers it at once and in any phase, from its copy of
	// the counter and the tally beside the copy. The error is ErrNotHolder if the table cannot tell.
	Look bool
	// Step says what a Look does to the tally.
	Step TallyStep
	// FailsClosed says that the caller denies the request if no answer comes in time. The Rule cannot say so, because
	// its OnFailure is not sent to the owner.
	FailsClosed bool
	// Async says that another node's rule for this call has limit.DurabilityAsync. The Rule is then its stored form.
	Async bool
	// LocalOnly says that no other node may be asked, now or later. For the counters of other nodes, on_failure
	// answers at once, and what it allows is not reported. Calls that are decided together have the same value.
	LocalOnly bool
	// keepsCopies says that a Refund leaves no mark, and so lowers no other copy of the counter.
	keepsCopies bool
	// precedesTake says that this Peek is the first step of a Take.
	precedesTake bool
	// Check identifies a forwarded Take. A Look has the id of the Take that it asks about.
	Check CheckID
	// Claim, unless it is nil, makes a Take or a Peek the call of a waiter. It is valid only during the call.
	Claim *Claim
}

// wantsQuota reports whether the call is a Take or its first step.
func (c *Call) wantsQuota() bool { return c.Mode == algorithm.Take || c.precedesTake || c.Claim != nil }

// asPeek returns a Peek that is the first step of the call.
func (c *Call) asPeek() Call {
	peek := *c
	peek.precedesTake = c.wantsQuota()
	peek.Mode = algorithm.Peek
	return peek
}

// SetPreview turns a Take into the Peek that is its first step, or back into the Take.
func (c *Call) SetPreview(on bool) {
	c.precedesTake = on
	c.Mode = algorithm.Take
	if on {
		c.Mode = algorithm.Peek
	}
}

// IsReport says whether the call is a fallback report, which its node repeats until an owner answers. A Settle with
// an Age has the cost of requests that on_failure allowed so long ago. A Refund with a Hold has the cost of requests
// that were counted and then denied. The kind of that Hold is Guess if the charge may not have reached the replica.
// The kind of a Settle's Hold is Guess if no owner can have counted its requests.
func (c *Call) IsReport() bool { return c.Kind().IsReport() }

// Result is the answer to a call of a frame: a verdict, or ErrNotHolder or
// ErrFull.
type Result struct {
	Verdict limit.Verdict
	Err     error
	// Taken says that the cost was charged. A call that would have been admitted
	// is not, if another one refuses its group. With an error, the charge or
	// the refund is made and has not reached the standby.
	Taken bool
}

var (
	// ErrNotHolder means that this node does not hold the counter's partition:
	// the caller's ring is older or newer than this node's.
	ErrNotHolder = errors.New("this node does not hold the counter's partition")
	// ErrNotReceiving means that this node neither acquires nor holds the
	// partition: counters that arrive for it come too late.
	ErrNotReceiving = errors.New("this node neither acquires nor holds the partition")
	// ErrFull means that the memory bound is reached, and the counter or its rule is new.
	// Counters that exist are never given up for new ones.
	ErrFull = errors.New("the memory for counters is used up")
	// ErrLater means that the call is not answered yet: a Late will be.
	ErrLater = errors.New("the answer follows")
)

// Late takes the answer to a call that could not be answered at once, because its
// partition is changing hands or because its charge has to reach the standby first.
type Late interface {
	// Answer is called once, from another goroutine, and must not block. frame and i
	// are those with which the call came. A call that still waits for its partition at its
	// deadline gets no answer.
	Answer(frame uint64, i int, r Result)
}

// A ChargeListener is a Late that wants to know when a call that has waited for its partition is counted. The answer
// may then still wait for the replica or the disk, until after the deadline.
type ChargeListener interface {
	Late
	// Charged is called before Answer, and must not block.
	Charged(frame uint64, i int)
}

// Inbox is a Late for callers in this very process: it puts the answer to call i of a
// frame into the inbox at frame+i.
type Inbox struct{ *batch.Inbox }

// Answer implements Late.
func (b Inbox) Answer(frame uint64, i int, r Result) {
	b.Put(int(frame)+i, &batch.Answer{Verdict: r.Verdict, Err: r.Err})
	b.Ring()
}

// ID is a counter's identity: a hash of its name. Two counters among 10⁹ share
// one with odds of 10⁻²¹.
type ID struct{ Hi, Lo uint64 }

// Compare orders IDs.
func (id ID) Compare(other ID) int {
	return cmp.Or(cmp.Compare(id.Hi, other.Hi), cmp.Compare(id.Lo, other.Lo))
}

// Seed is what the nodes of a cluster hash names by. Without it a client could choose keys that
// all fall on one node: the hash itself is public.
type Seed uint64

// ID names the counter. All spellings of a name have the same ID; see package counter.
func (s Seed) ID(name counter.Name) ID {
	var room [192]byte
	h := xxh3.Hash128Seed(name.Identity(room[:0]), uint64(s))
	return ID{h.Hi, h.Lo}
}
