package peerrpc

import (
	"encoding/binary"
	"slices"
	"time"

	"github.com/ringlimit/ringlimit/forward/peerrpc/peerpb"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/owner"
)

// A claim travels before its call, and a wake-up comes back on the stream that brought the claim. So a node that
// sends no claims gets no wake-ups.

// claimPrefix begins a claim. As a record's first byte, it would be a Refund in a group, which no caller sends.
const claimPrefix = 0xfe

const (
	waiterBytes   = 8
	maxClaimBytes = 1 + waiterBytes + 8 + 3*binary.MaxVarintLen64
)

func appendClaim(b []byte, claim *owner.Claim) []byte {
	b = append(b, claimPrefix)
	b = binary.LittleEndian.AppendUint64(b, claim.Waiter)
	b = binary.LittleEndian.AppendUint64(b, uint64(claim.Rank))
	for _, d := range [...]time.Duration{claim.Age, claim.ReadyIn, claim.Lasts} {
		b = binary.AppendUvarint(b, uint64(max(0, d)))
	}
	return b
}

// cutClaim reads the claim that b begins with, and returns the rest.
func cutClaim(b []byte, waker owner.Waker) (claim *owner.Claim, rest []byte, err error) {
	const fixed = 1 + waiterBytes + 8
	if len(b) < fixed {
		return nil, nil, errBadFrame
	}
	claim = &owner.Claim{
		Waiter: binary.LittleEndian.Uint64(b[1:]),
		Rank:   int64(binary.LittleEndian.Uint64(b[1+waiterBytes:])),
		Waker:  waker,
	}
	rest = b[fixed:]
	for _, d := range [...]*time.Duration{&claim.Age, &claim.ReadyIn, &claim.Lasts} {
		var ns uint64
		ns, rest, err = cutUvarint(rest)
		if err != nil {
			return nil, nil, err
		}
		*d = time.Duration(min(ns, uint64(limit.MaxWindow)))
	}
	return claim, rest, nil
}

// Wake implements owner.Waker. The wake-up is dropped if the stream has ended, or is far behind.
func (l *lateAnswers) Wake(waiter uint64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.frames == nil || len(l.woken) >= maxOwed {
		return
	}
	l.woken = append(l.woken, waiter)
	l.signal()
}

func (l *lateAnswers) takeWoken() []uint64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	woken := l.woken
	l.woken = nil
	return woken
}

func (a *answerer) sendWakeUps(woken []uint64) error {
	for waiters := range slices.Chunk(woken, maxRecords) {
		frame := peerpb.Frame{Id: wakeID}
		for _, waiter := range waiters {
			frame.Records = binary.LittleEndian.AppendUint64(frame.Records, waiter)
		}
		if err := a.send(&frame); err != nil {
			return err
		}
	}
	return nil
}

// readWakeUps passes the waiters of a frame to the waker, which may be nil.
func readWakeUps(records []byte, waker owner.Waker) error {
	if len(records)%waiterBytes != 0 {
		return errBadFrame
	}
	if waker == nil {
		return nil
	}
	for waiter := range slices.Chunk(records, waiterBytes) {
		waker.Wake(binary.LittleEndian.Uint64(waiter))
	}
	return nil
}
