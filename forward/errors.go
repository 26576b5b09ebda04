package forward

import (
	"context"
	"errors"

	"github.com/ringlimit/ringlimit/owner"
)

// Why a counter's owner gave no verdict. Besides these there are
// owner.ErrNotHolder and owner.ErrFull, which an owner that is this very node
// gives, and the error of a context.
var (
	// ErrTimeout means that no answer came in time. The check may have been
	// counted all the same, so it is never sent again.
	ErrTimeout = errors.New("the counter's owner did not answer in time")
	// ErrUnreachable means that there is no way to the owner, or that the
	// connection broke while the answer was awaited. In the latter case too the
	// check may have been counted.
	ErrUnreachable = errors.New("the counter's owner cannot be reached")
	// ErrOverloaded means that too many checks already wait for this owner. The
	// check was not counted.
	ErrOverloaded = errors.New("too many checks are waiting for the counter's owner")
	// ErrRejected means that the owner cannot decide such a check, nor could it
	// if it were asked again. The check was not counted.
	ErrRejected = errors.New("the counter's owner rejected the check")
	// ErrAbsent means that there is no process at the other end, and that the
	// check was not sent: another node may be asked.
	ErrAbsent = errors.New("the counter's owner is gone")
	// ErrNoGroup means that these checks are too many or too long to be sent together, so that
	// the owner could decide them together. None was sent: it may be asked for each.
	ErrNoGroup = errors.New("the checks are too large to be decided together")
	// ErrUnknownRule means that the owner lacks the call's rule. The call was not
	// counted: the owner is to be asked again, with the rule's definition.
	ErrUnknownRule = errors.New("the counter's owner does not know the rule")
	// ErrNoOwner means that the ring has no members: the check was not sent.
	ErrNoOwner = errors.New("no node owns counters")
)

// errUnowned means that the counter's next owner is waiting for a network partition to end. The check was not counted,
// and a search would find no other node.
var errUnowned error = unowned{}

type unowned struct{}

func (unowned) Error() string {
	return "the counter has no owner while the cluster waits for silent members"
}
func (unowned) Unwrap() error { return ErrNoOwner }

// uncounted says whether nobody has counted the call, and somebody else may hold
// its counter, or the same node a moment later.
func uncounted(err error) bool {
	return errors.Is(err, owner.ErrNotHolder) || errors.Is(err, ErrAbsent) || errors.Is(err, ErrNoOwner)
}

// leavesCounterUnknown says whether a call has failed in a way that says nothing about its counter. An owner
// without room for a counter has shown that the counter is new.
func leavesCounterUnknown(err error) bool {
	return err != nil && !errors.Is(err, owner.ErrFull) && !errors.Is(err, context.Canceled)
}

// divisible says whether nobody has counted any call of a group, and each may be
// asked for by itself.
func divisible(err error) bool {
	return uncounted(err) || errors.Is(err, owner.ErrFull) || errors.Is(err, ErrRejected) || errors.Is(err, ErrNoGroup)
}

// reasons has errors in one word each.
var reasons = [...]struct {
	err    error
	reason string
}{
	{ErrTimeout, "timeout"},
	{context.DeadlineExceeded, "timeout"},
	{ErrUnreachable, "unreachable"},
	{ErrAbsent, "absent"},
	{ErrOverloaded, "overloaded"},
	{ErrRejected, "rejected"},
	{ErrNoOwner, "no_owner"},
	{owner.ErrFull, "full"},
	{owner.ErrNotHolder, "not_holder"},
}

const otherReason = "other"

// Reason is an error in one word, for a metric's label.
func Reason(err error) string {
	for _, k := range reasons {
		if errors.Is(err, k.err) {
			return k.reason
		}
	}
	return otherReason
}

// Reasons are all that an Observer is told; some come twice.
func Reasons() []string {
	all := []string{otherReason, LostRefund}
	for _, k := range reasons {
		all = append(all, k.reason)
	}
	return all
}
