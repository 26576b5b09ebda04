package client

import (
	"context"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/transport/batch"
	"github.com/ringlimit/ringlimit/internal/transport/wire"
	"github.com/ringlimit/ringlimit/limit"
)

// kind is what a call asks for its request.
type kind struct {
	refund bool
	only   []*algorithm.Rule // of a refund: the limits that get it; nil: all of the request
	hold   uint64            // of a reserve: the number of its hold
}

var check kind

// ask has the node decide, and waits for its answer. A caller that gives up leaves its inbox
// to the garbage collector, for the answer may still come; that of a reserve is still awaited.
func (n *node) ask(ctx context.Context, req *limit.Request, k kind, deadline int64, v *limit.Verdict) error {
	to, ok := n.inboxes.Get().(*batch.Inbox)
	if !ok {
		to = batch.NewInbox()
	}
	if err := n.add(req, k, deadline, to); err != nil {
		n.inboxes.Put(to)
		return err
	}
	if n.calls.Load() >= fewCalls {
		n.client.watchForFlood(n, deadline)
	}
	if n.is(batch.Connecting) { // another node may be up since this one was chosen
		n.client.release()
	}
	for {
		err := await(ctx, to.Rung())
		if err == context.DeadlineExceeded && !n.is(batch.Up) {
			<-to.Rung() // the call expires now too, and its error says whether it was sent
		} else if err != nil {
			if k.hold != 0 {
				go n.client.holds.abandon(k.hold, to)
			}
			return err
		}
		if ok, err := to.TakeOne(v); ok {
			n.inboxes.Put(to)
			return err
		}
	}
}

// await returns when there may be an answer, or with the error of ctx.
func await(ctx context.Context, rung <-chan struct{}) error {
	done := ctx.Done()
	if done == nil { // to wait for one thing costs half of waiting for two
		<-rung
		return nil
	}
	select {
	case <-rung:
		return nil
	case <-done:
		return ctx.Err()
	}
}

// add puts a call into the open frame.
func (n *node) add(req *limit.Request, k kind, deadline int64, to *batch.Inbox) error {
	e := n.calls.Enter(deadline)
	defer e.Leave()
	if err := e.Reserve(1, wire.MaxCallSize(req)+wire.MaxOnlySize(k.only)); err != nil {
		return err
	}
	switch {
	case k.refund:
		e.Add(to, 0, wire.AppendRefundCall(e.Bytes(), req, k.only))
	case k.hold != 0:
		e.Add(to, 0, wire.AppendReserveCall(e.Bytes(), req, k.hold))
	default:
		e.Add(to, 0, wire.AppendCheckCall(e.Bytes(), req))
	}
	return nil
}
