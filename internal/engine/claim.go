package engine

import (
	"context"
	"slices"
	"time"

	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/owner"
)

const (
	// headStart is how far each level of priority moves a waiter ahead. Unlike a strict priority, it starves nobody.
	headStart    = 30 * time.Second
	mostPriority = 1000
	// readyTolerance is how wrong the owners' idea of when a waiter is ready may be, before it is corrected at once.
	readyTolerance = time.Second
)

// claim returns the waiter's claim for calls that are made at the time now.
func (a *Attempt) claim(now int64) *owner.Claim {
	return &owner.Claim{
		Waiter:  a.ticket.id,
		Rank:    a.ticket.since - int64(a.priority)*int64(headStart),
		Age:     max(time.Duration(now-a.ticket.since), 0),
		ReadyIn: max(time.Duration(a.ticket.notBefore-now), 0),
		Lasts:   max(owner.ClaimLife-time.Duration(now-a.began), time.Millisecond),
		Waker:   a.waker,
	}
}

// needsOnlyATurn reports whether the member has no quota to save up. While its waiter waits for a slot, its claim must not
// count. It could close the whole counter, even to the jobs that have the slots.
func (m *member) needsOnlyATurn() bool {
	if !m.claims() || m.Rule.Algorithm == limit.Concurrency {
		return false
	}
	return delaysRequests(m.Rule) || m.take.Rule.Lead(m.take.Cost) <= time.Second
}

// claimOf returns the waiter's claim as a peek leaves it on the member's counter.
func (a *Attempt) claimOf(m *member, claim *owner.Claim) *owner.Claim {
	if !a.yieldsTurns || !m.needsOnlyATurn() {
		return claim
	}
	idle := *claim
	idle.ReadyIn = limit.MaxWindow
	return &idle
}

// claimTurn makes sure, after a denial, that each counter has the waiter's claim, and knows when the waiter can use it.
// It returns the latest outlook, which is a denial.
func (a *Attempt) claimTurn(ctx context.Context, now int64, denied *outlook) (*outlook, error) {
	a.expectsRoom = false
	var err error
	if denied.lacksClaims && !a.mustGiveUp(now, denied) {
		denied, err = a.peekAgain(ctx, now, denied)
	}
	if err != nil || a.mustGiveUp(now, denied) {
		return denied, err
	}
	told := max(a.ticket.notBefore, now)
	a.ticket.notBefore = min(now+int64(min(denied.wait, limit.MaxWindow)), latestTicketTime)
	yielded := a.yieldsTurns
	a.yieldsTurns = denied.awaitsSlot && slices.ContainsFunc(a.members, func(m member) bool { return m.needsOnlyATurn() })
	if a.yieldsTurns == yielded && time.Duration(a.ticket.notBefore-told).Abs() <= readyTolerance {
		return denied, nil
	}
	return a.peekAgain(ctx, now, denied)
}

// peekAgain returns a newer denial. If the group seems ready, the waiter only gets to try again soon, because a take can
// fail for reasons that a peek does not show, and must not be repeated in a tight loop.
func (a *Attempt) peekAgain(ctx context.Context, now int64, denied *outlook) (*outlook, error) {
	seen, err := a.peekAll(ctx, now)
	if err != nil || !seen.isReady() {
		return seen, err
	}
	denied.wait = shortestPoll
	denied.least = 0
	denied.awaitsOthers = false
	denied.awaitsSlot = false
	return denied, nil
}

// Withdraw ends the waiter's claims, even if ctx has ended. A claim whose owner does not answer expires.
func (a *Attempt) Withdraw(ctx context.Context, now int64) {
	claim := a.claim(now)
	claim.Lasts = 0
	var calls []owner.Call
	for i := range a.members {
		if m := &a.members[i]; m.claims() {
			calls = append(calls, m.peekCall(claim))
		}
	}
	_ = a.engine.cfg.Counters.DecideAll(context.WithoutCancel(ctx), calls, make([]limit.Verdict, len(calls)))
}
