package ringlimit

import (
	"context"

	"github.com/ringlimit/ringlimit/hold"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/membership"
	"github.com/ringlimit/ringlimit/rules/descriptor"
)

// Check decides whether req is allowed. It charges every limit that applies to req, or none
// if one of them refuses, or if req.Peek is set. A denial is a verdict, not an error. The
// verdict is that of the limit that binds; Verdict.Limits has the others. The error is a
// *limit.InputError for a bad request, context.Canceled, or ErrLeft. When a deadline of ctx
// passes, on_failure of the rule answers.
func (n *Node) Check(ctx context.Context, req Request) (Verdict, error) {
	return n.node.Check(ctx, req)
}

// Wait returns nil once req is admitted and its turn has come. It is for outgoing calls that have to
// keep to a rate over the whole cluster. While req is denied, Wait sleeps for as long as the verdict
// says, spread by the rule's retry_jitter, and checks again. So a later caller may be admitted
// sooner; with a leaky_bucket rule callers have their turns in order, at even intervals.
//
// After an error the call must not be made. It is a *[limit.DeniedError], at once, if waiting is of no
// use, as when req could pass only after the deadline of ctx; context.DeadlineExceeded, at once, if its
// turn comes after that; the error of ctx; or one of Check. A caller that gives up while it waits for its turn leaves it unused.
func (n *Node) Wait(ctx context.Context, req Request) error { return n.node.Wait(ctx, req) }

// CheckAll decides each request as Check does, but costs less, because it asks each node
// only once for all that it owns. It calls answer once for each index, in the order in
// which the answers come, and returns after the last one. The calls may come from another
// goroutine, but never two at a time. The verdict is valid during the call, and nil if
// there is an error.
//
// A request that has to wait does not delay the others. Requests of one key are decided in
// their order, except that those with a single limit may change places while their counter
// moves to another node. At most 16,384 checks can wait for one other node; on_failure
// answers those beyond, as it does for as many calls of Check at once.
func (n *Node) CheckAll(ctx context.Context, reqs []Request, answer func(i int, v *Verdict, err error)) {
	n.node.CheckAll(ctx, reqs, answer)
}

// CheckDescriptors decides a request as Envoy makes them, by the limits of its domain; see
// [descriptor.Domain.Decide]. Package front/envoyfront calls it. Its errors are those of Check.
func (n *Node) CheckDescriptors(ctx context.Context, req *descriptor.Request) (descriptor.Response, error) {
	return n.node.CheckDescriptors(ctx, req)
}

// RefundCharged gives back what a Check of req has charged, to the limits that it has
// charged; checked is the verdict of that Check. Call it when a request was admitted and
// its work was not done. There is no need to look at the verdict first: nothing is given
// back for a refusal, a peek, or a check that no owner has charged, such as one that
// on_failure has admitted. To give back a part, set req.Cost to less than the check's.
//
// Call it once, soon after the check. Its errors and its verdict are those of Refund.
func (n *Node) RefundCharged(ctx context.Context, req Request, checked Verdict) (Verdict, error) {
	return n.node.RefundCharged(ctx, req, checked)
}

// Refund gives req.Cost back to each limit that applies to req, but never more than the
// limit has. It does not know whether an earlier Check has charged them; RefundCharged
// does. If an owner cannot be reached, its refund is lost, and a *limit.RefundError says
// how many limits have got theirs. Do not send it again then: those would get it twice.
func (n *Node) Refund(ctx context.Context, req Request) (Verdict, error) {
	return n.node.Refund(ctx, req)
}

// Location says where the counter of a request is, and what is left of it. If several
// limits apply to the request, it is about the one that binds.
type Location struct {
	Partition int
	Owner     membership.NodeID // empty while no node serves, and when there is no counter
	Verdict   Verdict           // of a peek; Verdict.Rule is nil when no rule limits the request
	Name      string            // by which the client is counted: its key, or a hash of it
	Holding   *hold.Holding     // the nodes whose requests hold some of the counter; nil: none do
}

// Locate finds the owner of the request's counter, and asks it what is left. It charges
// nothing.
func (n *Node) Locate(ctx context.Context, req Request) (Location, error) {
	at, err := n.node.Locate(ctx, req)
	return Location(at), err
}

// EachLimits calls each for every request, in their order, with the rules that apply to it,
// the most specific first. There are none for a bad request. It asks no other node. The
// slice is valid during the call.
func (n *Node) EachLimits(reqs []Request, each func(limits []*limit.Rule)) {
	n.node.EachLimits(reqs, each)
}

// CheckExplained is Check and ExplainJSON by the same rules, which may change between two
// calls. If there is no explanation, nothing is charged.
func (n *Node) CheckExplained(ctx context.Context, req Request) (Verdict, []byte, error) {
	return n.node.CheckExplained(ctx, req)
}

// ExplainJSON lists the rules that could apply to req, and says of each whether it does, or
// why not. A check with "explain" shows this list; see rules.Consideration.
func (n *Node) ExplainJSON(req Request) ([]byte, error) { return n.node.ExplainJSON(req) }
