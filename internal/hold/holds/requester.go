package holds

import (
	"context"
	"errors"
	"math/rand/v2"
	"sync"

	"github.com/ringlimit/ringlimit/forward"
	"github.com/ringlimit/ringlimit/internal/hold"
	"github.com/ringlimit/ringlimit/internal/overload/recovery"
	"github.com/ringlimit/ringlimit/internal/transport/batch"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/owner"
)

// A Requester gives one hold.Registry a clock and a network. A node has a requester for its own requests, and another
// for each run of a node whose holds it has adopted.
type Requester struct {
	cfg      *Config
	id       uint64 // by which owners know the holds
	registry *hold.Registry
	kept     *kept
	reporter *reporter
	answers  *batch.Inbox // to the first attempts of Settles
	offers   int          // the calls of AdoptHolds for these holds that were not canceled; guarded by Keeper.mu

	ctx     context.Context // of the goroutines in sending
	cancel  context.CancelFunc
	sending sync.WaitGroup
}

// newOwnRequester returns the requester of the requests that this node admits.
func newOwnRequester(cfg *Config, local *Owner) *Requester {
	return newRequester(cfg, local, rand.Uint64(), newRunTag(), hold.NewRegistry)
}

// newAdoptedRequester returns a requester that continues the holds of another node.
func newAdoptedRequester(cfg *Config, local *Owner, handoff *hold.Handoff) *Requester {
	h := newRequester(cfg, local, handoff.Requester, handoff.Run, hold.NewAdopter)
	for i := range handoff.Holds {
		k := &handoff.Holds[i]
		adopted := &keptHold{settled: k.Settled}
		if len(k.Parts) > 0 {
			adopted.hold = &h.registry.Adopt(k.Parts).Hold
		}
		if k.ID != "" {
			h.kept.add(k.ID, adopted, k.TTL)
		}
	}
	return h
}

func newRequester(cfg *Config, local *Owner, id uint64, run string, newRegistry func(hold.Config) *hold.Registry) *Requester {
	h := &Requester{cfg: cfg, id: id, answers: batch.NewInbox()}
	h.ctx, h.cancel = context.WithCancel(context.Background())
	h.registry = newRegistry(hold.Config{
		SplitWait:  cfg.SplitWait,
		Requester:  id,
		Partitions: cfg.Partitions,
		Locate:     cfg.Locate,
		Now:        cfg.Now,
		Send:       h.send,
		Ended:      cfg.Ended,
		Refunded:   func(id owner.ID) { cfg.Router.Refunded(id) },
		RefundLost: cfg.RefundLost,
		Memory:     cfg.Table,
	})
	h.kept = newKept(run, h.registry, cfg.Now)
	h.reporter = newReporter(cfg, h.registry, local)
	return h
}

// Registry returns the registry in which an engine enters the holds of its requests.
func (h *Requester) Registry() *hold.Registry { return h.registry }

func (h *Requester) isEmpty() bool { return h.registry.Len() == 0 && h.kept.isEmpty() }

func (h *Requester) start() { h.sending.Go(h.receive) }

// stop forgets the ids of the holds, and waits for the requester's goroutines.
func (h *Requester) stop() {
	h.kept.end()
	h.reporter.stop()
	h.cancel()
	h.sending.Wait()
}

// send makes the first attempt to deliver a Settle.
func (h *Requester) send(c owner.Call, fallback bool) {
	if h.cfg.Host.HasStopped() || h.cfg.Router.Settle(c, fallback, h.answers) {
		h.registry.Acknowledge(c.Hold.Serial)
	}
}

// acknowledge takes the answer to a Settle.
func (h *Requester) acknowledge(serial uint64, err error) {
	switch {
	case err == nil:
		h.registry.Acknowledge(serial)
	case errors.Is(err, forward.ErrRejected):
		h.registry.Reject(serial)
	}
}

// receive takes the answers to first attempts until the requester stops.
func (h *Requester) receive() {
	var arrived []batch.Arrival
	for {
		select {
		case <-h.answers.Rung():
		case <-h.ctx.Done():
			return
		}
		arrived = h.answers.Take(arrived[:0])
		for i := range arrived {
			h.acknowledge(uint64(arrived[i].Index), arrived[i].Err)
		}
	}
}

// due returns the Settles to repeat. The budget does not apply while the node leaves, because the node has no more
// checks to protect, and this may be its last chance to send the reports.
func (h *Requester) due(now int64) (again []owner.Call, lost int) {
	if h.cfg.Requesters.leaving.Load() {
		return h.registry.Due(now)
	}
	allowed := int(h.cfg.Budget.Available(now) / recovery.Report)
	again, lost = h.registry.DueUpTo(now, max(1, allowed)) // one report finds out whether the owners answer again
	for i := range again {
		if again[i].IsReport() {
			h.cfg.Budget.SpendAvailable(now, recovery.Report)
		}
	}
	return again, lost
}

// Repeat sends the unanswered Settles again, and gives up those that are too old.
func (h *Requester) Repeat(now int64) {
	again, lost := h.due(now)
	if lost > 0 {
		h.cfg.Lost(lost)
		h.cfg.Logger.Warn("could not settle some holds because no owner answered for a minute; their cost is not counted", "holds", lost)
	}
	if len(again) == 0 {
		return
	}
	h.sending.Go(func() {
		h.cfg.Router.DecideEach(h.ctx, again, func(i int, _ *limit.Verdict, err error) {
			if err == nil && again[i].IsReport() {
				h.cfg.Budget.Answered(h.cfg.Now(), recovery.Report)
			}
			h.acknowledge(again[i].Hold.Serial, err)
		})
	})
}
