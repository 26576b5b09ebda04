package borrow

import (
	"slices"

	"github.com/ringlimit/ringlimit/internal/algorithm"
)

// Counter returns the name of the account's counter. It is read-only.
func (a *Account) Counter() []byte { return a.counter }

// Rule returns the region's part, as of the latest call of SetRule or Note.
func (a *Account) Rule() *algorithm.Rule { return a.rule }

// SetRule sets the region's part. If the limit was lowered, the account gives back its spare units, because their
// lenders may no longer have them.
func (a *Account) SetRule(now int64, part *algorithm.Rule) {
	if part == a.rule {
		return
	}
	if a.rule != nil && part.WholeID() != a.rule.WholeID() {
		for _, s := range a.sources {
			s.freeAt = 0
			if part.Capacity()+part.Elsewhere.Capacity < a.rule.Capacity()+a.rule.Elsewhere.Capacity {
				s.giveBack(min(s.left, a.need))
			}
		}
	}
	a.rule = part
	a.tick = int64(part.RegionTick())
}

// SetNeed sets how many units the region has used or holds beyond its share. The account borrows that many, and
// keeps them for as long as they are needed.
func (a *Account) SetNeed(units int64) { a.need = units }

// owed is how many needed units the account lacks.
func (a *Account) owed(now int64) int64 {
	if a.need == 0 {
		return 0
	}
	return max(0, a.need-a.Left(now))
}

// held is how many units of a lender are needed. The first lenders cover the need.
func (a *Account) held(now int64, of *source) int64 {
	need := a.need
	for _, s := range a.sources[:slices.Index(a.sources, of)] {
		need -= s.Left(now)
	}
	return min(max(0, need), of.Left(now))
}

// arrearsDueAt is when a lender is to be told what the region owes.
func (a *Account) arrearsDueAt(now int64, s *source) int64 {
	owed := a.owed(now)
	switch {
	case owed == 0 && (s.arrears == 0 || now >= s.renewal):
		return Never
	case owed == s.arrears: // until the lender has units, the arrears only have to be renewed
		return max(s.pausedUntil, min(s.freeAt, s.sent+algorithm.LeaseTicks*a.tick/2))
	}
	return min(s.pausedUntil, s.sent+a.tick)
}

// Forfeited returns how many unspent units were left in leases that have ended since the last call. Their lenders
// count these units as spent.
func (a *Account) Forfeited(now int64) int64 {
	a.turn(now)
	for _, s := range a.sources {
		a.closeExpired(now, s)
	}
	units := a.forfeited
	a.forfeited = 0
	return units
}

func (a *Account) closeExpired(now int64, s *source) {
	if s.Over(now) && s.right > 0 {
		a.forfeited += s.left
		s.close()
	}
}
