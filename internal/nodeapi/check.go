package nodeapi

import (
	"context"

	"github.com/ringlimit/ringlimit/internal/hold"
	"github.com/ringlimit/ringlimit/internal/rules/descriptor"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/membership"
)

// Check decides whether req is allowed, and charges its cost to every limit that applies. It charges
// nothing if any limit denies the request, or if req.Peek is set.
//
// A denial is not an error: it is a verdict whose Allowed field is false. The verdict describes the
// most restrictive limit, and Verdict.Limits lists all limits. The error is a *[limit.InputError] for
// an invalid request, [context.Canceled], or [ErrLeft]. If the deadline of ctx passes, the rule's
// on_failure setting decides the request. That deadline limits only the check. To limit the wait for a
// turn under a leaky_bucket rule, set req.MaxDelay.
func (n *Node) Check(ctx context.Context, req Request) (v Verdict, err error) {
	err = n.node.CheckWith(ctx, n.Rules(), &req, &v)
	return v, err
}

// Wait blocks until req is allowed and its turn has come, and then returns nil. Use it to keep
// outgoing calls within a cluster-wide rate. While req is denied, Wait sleeps for the verdict's
// RetryAfter, spread by the rule's retry_jitter, and checks again. A later caller may therefore be
// allowed before an earlier caller. With a leaky_bucket rule, callers get their turns in order, at
// even intervals.
//
// If Wait returns an error, do not make the outgoing call. The error is one of the following:
//
//   - a *[limit.DeniedError], immediately, if waiting cannot help, for example because req
//     would be allowed only after the deadline of ctx
//   - [context.DeadlineExceeded], immediately, if the request's turn would come after that
//     deadline, or so shortly before it that less than a tenth of the time and less than a second is left
//   - the error of ctx
//   - an error of [Node.Check]
//
// If a caller gives up while it waits for its turn, a later caller of this node's Wait with the same request
// gets that turn.
func (n *Node) Wait(ctx context.Context, req Request) error { return n.node.Wait(ctx, req) }

// CheckAll decides each request as [Node.Check] does. It is cheaper than separate calls, because it
// contacts each owner only once. It calls answer once for each index, in the order in which the
// results arrive, and returns after the last call. The calls may come from another goroutine, but
// never concurrently. The verdict is valid only during the call, and is nil if there is an error.
//
// A request that has to wait does not delay the others. Requests with the same key are decided in
// order, except that requests with a single limit may be reordered while their counter moves to
// another node. At most 16,384 checks can wait for any one other node. The rule's on_failure setting
// decides further checks, just as it does for concurrent calls of Check.
func (n *Node) CheckAll(ctx context.Context, reqs []Request, answer func(i int, v *Verdict, err error)) {
	n.node.CheckAll(ctx, reqs, answer)
}

// CheckDescriptors decides a request in Envoy's format, using the limits of the request's domain; see
// [descriptor.Domain.Decide]. Package internal/front/envoyfront calls it. It returns the same errors as
// [Node.Check].
func (n *Node) CheckDescriptors(ctx context.Context, req *descriptor.Request) (descriptor.Response, error) {
	return n.node.CheckDescriptors(ctx, req)
}

// RefundCharged refunds what an earlier [Node.Check] of req charged, to the limits that were charged.
// The argument checked is the verdict of that Check. Call RefundCharged when a request was allowed but
// its work was not done.
//
// You do not need to inspect the verdict first. Nothing is refunded for a denial or a peek. For a
// partial refund, set req.Cost to less than the cost of the check.
//
// Call RefundCharged once, soon after the check. It returns the same verdict and errors as
// [Node.Refund].
func (n *Node) RefundCharged(ctx context.Context, req Request, checked Verdict) (Verdict, error) {
	return n.node.RefundCharged(ctx, req, checked)
}

// Refund refunds req.Cost to each limit that applies to req, but never raises the remaining quota
// above the limit. It does not know whether an earlier check charged those limits;
// [Node.RefundCharged] does.
//
// If an owner cannot be reached, its refund is lost, and a *[limit.RefundError] reports how many
// limits were refunded. Do not retry after that error, because those limits would be refunded twice.
func (n *Node) Refund(ctx context.Context, req Request) (Verdict, error) {
	return n.node.Refund(ctx, req)
}

// Location describes which node owns the counter of a request, and how much quota is left. If several
// limits apply to the request, it describes the most restrictive limit.
type Location struct {
	Partition int
	// Owner is the node that owns the counter. It is empty if no node is serving, or if the request
	// has no counter.
	Owner membership.NodeID
	// Verdict is the result of a peek. Verdict.Rule is nil if no rule limits the request.
	Verdict Verdict
	// Name is the name under which the client is counted: its key, or a hash of its key.
	Name string
	// Holding lists the nodes whose running requests hold part of the counter. It is nil if there are
	// none.
	Holding *hold.Holding
}

// Locate finds the owner of the request's counter and asks it for the remaining quota. It charges
// nothing.
func (n *Node) Locate(ctx context.Context, req Request) (Location, error) {
	at, err := n.node.Locate(ctx, req)
	return Location(at), err
}

// EachLimits calls each once for every request, in order, with the rules that apply to the request,
// most specific first. An invalid request has no rules. The slice is valid only during the call.
// EachLimits contacts no other node.
func (n *Node) EachLimits(reqs []Request, each func(limits []*limit.Rule)) {
	n.node.EachLimits(reqs, each)
}

// CheckExplained combines [Node.Check] and [Node.ExplainJSON]. It uses the same rules for both,
// whereas the rules could change between two separate calls. If the request cannot be explained,
// nothing is charged.
func (n *Node) CheckExplained(ctx context.Context, req Request) (Verdict, []byte, error) {
	return n.node.CheckExplained(ctx, req)
}

// ExplainJSON returns a JSON list of the rules that could apply to req. Each entry tells whether the
// rule applies, or why it does not; see [rules.Consideration]. A check with "explain": true returns
// the same list.
func (n *Node) ExplainJSON(req Request) ([]byte, error) { return n.node.ExplainJSON(req) }
