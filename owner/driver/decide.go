package driver

import (
	"errors"
	"runtime"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/timing"
	"github.com/ringlimit/ringlimit/internal/transport/batch"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/membership"
	"github.com/ringlimit/ringlimit/owner"
	"github.com/ringlimit/ringlimit/owner/transfer"
)

// DecideFrame answers calls as of now, as owner.Table's does, and waits for nothing. An
// error is owner.ErrFull or a *transfer.NotMine, and the call was not counted. Or it is
// owner.ErrLater: the partition is changing hands or has no working replica, or the charge is not yet where its rule
// wants it, and the call is Taken. Then late has the answer later, or never, when the
// deadline (in Unix nanoseconds) has passed before.
func (d *Driver) DecideFrame(now, deadline int64, calls []owner.Call, results []owner.Result, late owner.Late, frame uint64) {
	d.decideUnblocked(now, calls, results)
	due, refused := transfer.NotDue, false
	for i := range calls {
		switch r := &results[i]; {
		case (r.Taken || r.Err == nil && calls[i].Mode == algorithm.Refund) && d.guarded(&calls[i]):
			waits, when := d.charge(&calls[i], &r.Verdict, slot{late, frame, i})
			due = max(due, when)
			if waits {
				r.Err, r.Taken = owner.ErrLater, true
			}
		case errors.Is(r.Err, owner.ErrNotHolder):
			refused = true
		}
	}
	if refused {
		due = max(due, d.redirect(deadline, calls, results, late, frame))
	}
	d.replicate(due)
}

// Decide answers one call that this node most likely holds, into v. If it does not, or if the call is blocked,
// the error is owner.ErrNotHolder: DecideFrame then knows what to do. If the charge is not yet where its
// rule wants it, the answer comes later, into the inbox returned at 0.
func (d *Driver) Decide(now int64, c *owner.Call, v *limit.Verdict) (late *batch.Inbox, err error) {
	if d.blocked(now, c) {
		return nil, owner.ErrNotHolder
	}
	if err = d.cfg.Table.Decide(now, c, v); err != nil || !d.guarded(c) {
		return nil, err
	}
	late = d.late.inbox()
	waits, due := d.charge(c, v, slot{to: owner.Inbox{Inbox: late}})
	d.replicate(due)
	if !waits {
		d.late.inboxes.Put(late)
		late = nil
	}
	return late, nil
}

// Cancel ends the wait of calls for the partition that late was to have the answers to:
// their caller has given up, and they are not counted any more. Late has the answers to
// those that were counted before, unless their charges are still on their way.
func (d *Driver) Cancel(partition int, late owner.Late) {
	if !d.hasParked.Load() {
		return
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	d.parked.cancel(partition, late)
}

// redirect answers the calls of a frame that the table has refused. A group does not wait:
// its caller has to ask for each of its calls, which may be anywhere by now.
func (d *Driver) redirect(deadline int64, calls []owner.Call, results []owner.Result, late owner.Late, frame uint64) (due transfer.Due) {
	d.mu.Lock()
	defer d.unlock()
	d.tickIfOverdue(d.cfg.Now())
	for i, end := 0, 0; i < len(calls); i = end {
		end = owner.GroupEnd(calls, i)
		switch r := &results[i]; {
		case !errors.Is(r.Err, owner.ErrNotHolder):
		case calls[i].Kind().IsForCopy(), end-i > 1:
			for k := i; k < end; k++ {
				results[k] = owner.Result{Err: d.notMine("")}
			}
		default:
			due = max(due, d.route(parked{call: calls[i], deadline: deadline, slot: slot{late, frame, i}}, r))
		}
	}
	d.perform()
	return due
}

// route answers a call that the table has refused, as the core says, or parks
// it: then the result is owner.ErrLater. mu is held.
func (d *Driver) route(k parked, r *owner.Result) (due transfer.Due) {
	p := k.call.Partition
	k.ring = d.ringFingerprint.Load()
	way, hint := d.core.Route(p)
	if way == transfer.Decide && d.blocked(d.cfg.Now(), &k.call) {
		way = transfer.Wait
		d.core.WakeWhenUnblocked(p)
	}
	switch {
	case way == transfer.Decide:
		return d.again(&k, r)
	case way == transfer.Wait && d.parked.add(d.cfg.Now(), p, &k):
		*r = owner.Result{Err: owner.ErrLater}
	case way == transfer.Unowned:
		*r = owner.Result{Err: d.notMine(d.core.Self().ID)} // see transfer.NotMine
	default:
		*r = owner.Result{Err: d.notMine(hint)}
	}
	return transfer.NotDue
}

// again decides: the partition was acquired since the table refused. If it is
// not that but the fence, the table refuses once more.
func (d *Driver) again(k *parked, r *owner.Result) (due transfer.Due) {
	*r = owner.Result{}
	now := d.cfg.Now()
	if err := d.cfg.Table.Decide(now, &k.call, &r.Verdict); err != nil {
		r.Err = err
		if errors.Is(err, owner.ErrNotHolder) {
			r.Err = d.notMine("")
		}
		return transfer.NotDue
	}
	if k.hasWaited() && k.call.Mode == algorithm.Take && r.Verdict.Allowed {
		k.announceCharge()
	}
	waits, due := d.charge(&k.call, &r.Verdict, k.slot)
	if waits {
		r.Err, r.Taken = owner.ErrLater, true
	}
	return due
}

// wake looks again at the calls that wait for a partition, but for those whose
// time is up. mu is held.
func (d *Driver) wake(p int) {
	due, now := transfer.NotDue, d.cfg.Now()
	for _, k := range d.parked.take(p) {
		if k.expire(now) {
			continue
		}
		var r owner.Result
		k.age(now)
		due = max(due, d.route(*k, &r))
		if r.Err != owner.ErrLater {
			k.answer(r)
		}
	}
	switch due {
	case transfer.Now:
		d.core.ReplicateUrgent(now)
	case transfer.Later:
		timing.Signal(d.charged)
	}
}

// NotMine is the refusal of a call that was not counted. It names nobody who might
// decide instead.
func (d *Driver) NotMine() error { return &transfer.NotMine{Ring: d.ringFingerprint.Load()} }

func (d *Driver) notMine(hint membership.NodeID) error {
	return &transfer.NotMine{Hint: hint, Ring: d.core.Ring().Fingerprint()}
}

// Rule returns a rule that this node knows, or nil.
func (d *Driver) Rule(id algorithm.RuleID) *algorithm.Rule { return d.cfg.Table.Rule(id) }

// Epoch is how often this node has begun to decide again after it had stopped for
// fear that it was replaced. What waited in a socket meanwhile was asked in an
// earlier one: those who asked have given up, and another node has decided.
func (d *Driver) Epoch() uint64 { return d.epoch.Load() }

// crowdedAt is how many replies must be waiting for replicas before it pays to collect charges for one message.
const crowdedAt = 4

// replicate sends charges to the replicas, or has Run send them.
func (d *Driver) replicate(due transfer.Due) {
	switch {
	case due == transfer.Now && d.late.unconfirmed.Load() >= crowdedAt:
		timing.Signal(d.urgent)
	case due == transfer.Now:
		d.event(d.core.ReplicateUrgent) // waking Run would cost more than it saves
	case due == transfer.Later:
		timing.Signal(d.charged)
	}
}

// replicateTogether first lets the goroutines that are ready to run add their charges.
func (d *Driver) replicateTogether() {
	runtime.Gosched()
	select {
	case <-d.urgent: // this event covers those charges too
	default:
	}
	d.event(d.core.ReplicateUrgent)
}
