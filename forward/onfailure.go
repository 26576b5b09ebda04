package forward

import (
	"context"
	"errors"
	"time"

	"github.com/ringlimit/ringlimit/forward/fallback"
	"github.com/ringlimit/ringlimit/internal/overload/admission"
	"github.com/ringlimit/ringlimit/internal/transport/batch"
	"github.com/ringlimit/ringlimit/membership"
	"github.com/ringlimit/ringlimit/owner"
)

// Package fallback has the decisions of on_failure. This file gives it a clock and a network.

// DefaultFallbackCapacity is how many checks a second the fallbacks of a whole
// cluster may admit when Config does not say.
const DefaultFallbackCapacity = 10_000

// denialsFactor is how many times more denials on_failure remembers than the deny cache does. They last for
// hours, not seconds.
const denialsFactor = 4

func newDecider(r *Router) *fallback.Decider {
	cfg := &r.cfg
	return fallback.New(fallback.Config{
		Cluster:  clusterView{r},
		Known:    cfg.Known,
		Copies:   cfg.Copies,
		Shares:   cfg.Fallback,
		Reports:  cfg.Reports,
		Refunds:  cfg.Refunds,
		Capacity: cfg.FallbackCapacity,
		Denials:  denialsFactor * cfg.DenyCacheSize,
	})
}

// clusterView implements fallback.Cluster.
type clusterView struct{ router *Router }

func (c clusterView) Self() membership.NodeID { return c.router.routes.Load().id }
func (c clusterView) Rings() fallback.History { return c.router.routes.Load().history }

// Sharers also counts the nodes of the ring, which may know of a member before the gossip does.
func (c clusterView) Sharers() int {
	return max(1, int(c.router.members.Load()), len(c.router.routes.Load().peers))
}

func (c clusterView) IsRedirected(now int64, partition int) bool {
	return c.router.routes.Load().redirects.recent(partition, now)
}

func (c clusterView) Tell(now int64, to membership.NodeID, correction *owner.Call) {
	if peer := c.router.routes.Load().peerOf(to); peer != nil {
		peer.Ask([]owner.Call{*correction}, true, now+int64(c.router.cfg.Deadline), batch.NewInbox(), 0)
	}
}

// decideTogether gives verdicts to the calls from first to end, which are those of one request.
func (r *dispatch) decideTogether(first, end int) {
	for k := first; k < end; k++ {
		if r.results[k].Err != nil {
			r.noteFailure(k)
			r.awaitLooks()
		}
	}
	request := r.fallbackRequest(first, end)
	r.router.decider.Finish(r.router.cfg.Now(), &request)
}

func (r *dispatch) fallbackRequest(first, end int) fallback.Request {
	return fallback.Request{
		Began:   r.began,
		Calls:   r.calls[first:end],
		Results: r.results[first:end],
		Failure: func(k int) fallback.Failure { return r.failure(first + k) },
	}
}

func (r *dispatch) failure(k int) fallback.Failure {
	return fallback.Failure{
		Inquiry:     r.inquiry(k),
		OwnerIsBusy: mayBeLoad(r.results[k].Err) && !r.router.routes.Load().seemsDown(r.states[k].node),
		Unreported:  r.calls[k].LocalOnly || admission.CallerHasLeft(r.ctx),
	}
}

// noteFailure tells the observer and the log that the k-th call has no owner's verdict.
func (r *dispatch) noteFailure(k int) {
	err := r.results[k].Err
	r.router.cfg.Observer.ForwardFailed(Reason(err))
	r.router.outage.failed(r.began, r.states[k].node, err)
}

// mayBeLoad reports whether load alone can cause the error, although the owner is up.
func mayBeLoad(err error) bool {
	return errors.Is(err, ErrTimeout) || errors.Is(err, context.DeadlineExceeded) || errors.Is(err, ErrOverloaded)
}

// downAfter is how long an owner may be silent and still count as busy.
const downAfter = 2 * time.Second

// seemsDown reports whether the node has been silent for longer than load explains.
func (t *routes) seemsDown(id membership.NodeID) bool {
	if t.ring == nil {
		return false
	}
	i := t.ring.Index(id)
	if i == none {
		return false
	}
	peer, ok := t.peers[i].(interface{ Silence() time.Duration })
	return ok && peer.Silence() >= downAfter
}
