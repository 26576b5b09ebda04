package borrow

import (
	"cmp"
	"slices"
	"time"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/limit"
)

// Lender is another region that can be asked.
type Lender struct {
	Name      string
	RoundTrip time.Duration
}

const (
	horizonTicks   = 2   // a region asks for what its clients take in so long
	growth         = 4   // and for so many times that after a refusal: deny caches hide how much is asked for
	reserveDivisor = 100 // between checks it keeps this part of the whole capacity from each lender
	reserveTime    = 30  // for this part of the rule's cycle, so that a slow client's next check finds units
)

// Account is what a region has borrowed of one counter, and how much its clients need.
type Account struct {
	counter []byte
	rule    *algorithm.Rule // the region's part
	tick    int64
	sources []*source
	window  int64 // the start of the fixed window in which the units were borrowed

	demand    [3]int64 // of this tick and of the two before
	ticked    int64
	cost      int64 // of the latest check
	shortAt   int64 // when a check last found less than half of the own part free
	refusedAt int64

	need      int64 // see SetNeed
	forfeited int64 // see Forfeited
}

// source is the lease of one lender, and what is known of that.
type source struct {
	Lease
	lender string
	free   int64 // by its last reply; before the first one it is taken to have some
	freeAt int64 // when it will have something, if it has nothing

	sent, repliedAt    int64
	pause, pausedUntil int64
	unsureUntil        int64 // it may have lent units in a reply that was lost
	arrears            int64 // the largest Request.Owed that it may still count
}

// NewAccount makes the account of a counter. It copies the name.
func NewAccount(counter []byte) *Account { return &Account{counter: slices.Clone(counter)} }

// Short reports whether a region that has so much of its part free should borrow, and spend what it has
// borrowed first. The other half of its part is for the time until an answer comes.
func Short(part *algorithm.Rule, free int64) bool { return free <= 0 || 2*free < part.Capacity() }

// Note counts units that the region's own clients have asked for. What other regions spend is no demand: they
// would borrow in a circle.
func (a *Account) Note(now int64, part *algorithm.Rule, units int64, short bool) {
	a.SetRule(now, part)
	a.advance(now)
	a.demand[0], a.cost = min(a.demand[0]+units, limit.MaxCost), units
	if short {
		a.shortAt = now
	}
}

func (a *Account) advance(now int64) {
	for range a.demand {
		if now-a.ticked < a.tick {
			return
		}
		a.demand, a.ticked = [3]int64{0, a.demand[0], a.demand[1]}, a.ticked+a.tick
	}
	a.ticked = now
}

// turn gives up what was borrowed in an earlier fixed window. Its lender may have a smaller part of this one.
func (a *Account) turn(now int64) {
	if a.rule == nil || a.rule.Algorithm != limit.FixedWindow {
		return
	}
	if start := a.rule.CountsSince(now); start > a.window {
		a.window = start
		for _, s := range a.sources {
			s.giveBack(0)
		}
		a.forfeited = 0
	}
}

// giveBack gives up what is left beyond keep, and sees to it that the lender is told.
func (s *source) giveBack(keep int64) {
	if s.asking || s.left > keep {
		s.unsureUntil = s.renewal
	}
	s.giveUp(keep)
}

// Left is what may be spent now.
func (a *Account) Left(now int64) (units int64) {
	a.turn(now)
	for _, s := range a.sources {
		units += s.Left(now)
	}
	return units
}

// Spend takes units, of which so many are Left. Those of the fullest lender go first: its bucket would soon
// refill no more.
func (a *Account) Spend(now, units int64) {
	slices.SortStableFunc(a.sources, func(x, y *source) int { return cmp.Compare(y.free, x.free) })
	for _, s := range a.sources {
		if n := min(units, s.Left(now)); n > 0 {
			s.Spend(now, n)
			units -= n
		}
	}
}

// Return takes back units that were spent at that time, as far as their lenders were not told, and returns how many.
func (a *Account) Return(spent, units int64) (returned int64) {
	for _, s := range a.sources {
		if n := min(units-returned, s.unreported()); s.spentAt >= spent && s.Return(spent, n) {
			returned += n
		}
	}
	return returned
}

// Refuse notes the refusal of a request that lacks so many units, and returns how long it is at least until
// lenders have sent them.
func (a *Account) Refuse(now, lacking int64, lenders []Lender) time.Duration {
	a.refusedAt = now
	soonest, offered := int64(Never), int64(0)
	for _, l := range lenders {
		s := a.source(l.Name)
		asked := max(now, s.pausedUntil)
		if s.asking {
			asked = s.sent
		}
		trip := int64(l.RoundTrip + l.RoundTrip/8 + Gathering)
		soonest = min(soonest, max(asked, s.freeAt)+trip-now)
		if s.free == 0 || now-s.repliedAt > horizonTicks*a.tick { // it may have them by then
			offered = lacking
		}
		spare := s.Left(now) - a.held(now, s)
		offered += max(0, (s.free-spare+1)/2)
	}
	if offered < lacking {
		soonest = max(soonest, horizonTicks*a.tick)
	}
	return max(time.Duration(soonest), Gathering)
}

// Gathering is how long a request may wait for others that go the same way.
const Gathering = 10 * time.Millisecond

func (a *Account) source(lender string) *source {
	i := slices.IndexFunc(a.sources, func(s *source) bool { return s.lender == lender })
	if i < 0 {
		i, a.sources = len(a.sources), append(a.sources, &source{lender: lender, free: 1})
	}
	return a.sources[i]
}

// busy reports whether the own part was short a moment ago.
func (a *Account) busy(now int64) bool { return now-a.shortAt < horizonTicks*a.tick }

// reserveUntil is when the account stops to wait for another check.
func (a *Account) reserveUntil() int64 {
	return a.shortAt + max(horizonTicks*a.tick, int64(a.rule.Cycle()/reserveTime))
}

// want is how many units of a lender the region would like to have left, beside those that it needs.
func (a *Account) want(now int64, s *source) (units int64) {
	if s.free > 0 && now < a.reserveUntil() { // its last units are for whichever region needs them
		units = max(a.cost, (a.rule.Capacity()+a.rule.Elsewhere.Capacity)/reserveDivisor)
	}
	if a.busy(now) {
		units = max(units, horizonTicks*slices.Max(a.demand[:]))
	}
	if now-a.refusedAt < a.tick {
		units *= growth
	}
	return min(units, a.rule.Elsewhere.Capacity)
}

// dueAt is when a lender is to be asked next, unless the demand changes.
func (a *Account) dueAt(now int64, s *source) int64 {
	want, left, at := a.want(now, s), s.Left(now), int64(Never)
	spare := left - a.held(now, s)
	switch {
	case s.asking:
		return Never
	case now < s.until && s.unreported() > 0, spare > 2*want, now < s.unsureUntil:
		at = s.sent + a.tick
	case left > 0:
		at = max(s.sent+a.tick, s.until-algorithm.LeaseTicks*a.tick/2)
	}
	if 2*spare < want && a.busy(now) {
		at = min(at, s.pausedUntil)
	}
	return min(at, a.arrearsDueAt(now, s))
}

// Next is when Due is to be called.
func (a *Account) Next(now int64, lenders []Lender) int64 {
	next := now + algorithm.LeaseTicks*a.tick/2
	if a.busy(now) || a.need > 0 {
		next = now + a.tick // demand and need fade
	}
	if a.rule != nil && a.rule.Algorithm == limit.FixedWindow { // lenders need their units back when the window ends
		left, _ := a.rule.WindowLeft(now)
		next = min(next, now+int64(left))
	}
	for _, l := range lenders {
		next = min(next, a.dueAt(now, a.source(l.Name)))
	}
	return next
}

// Due calls send for each request that is due. Each needs an Answer, or no other follows for that lender.
func (a *Account) Due(now int64, lenders []Lender, send func(to Lender, r Request)) {
	a.advance(now)
	a.turn(now)
	for _, l := range lenders {
		s := a.source(l.Name)
		if now < a.dueAt(now, s) {
			continue
		}
		a.closeExpired(now, s)
		want, held, owed := a.want(now, s), a.held(now, s), a.owed(now)
		keep := held + owed + want
		if s.left <= keep+want {
			keep = s.left
		}
		r := s.Request(now, keep, held+owed+want, time.Duration(a.tick))
		r.Held, r.Owed = held, owed
		s.arrears = max(s.arrears, owed)
		r.Counter, r.Rule, r.Region, s.sent = a.counter, a.rule.WholeID(), true, now
		send(l, r)
	}
}

// Answer takes the reply to a request; nil: there is none. A lender that had nothing is asked again after 1, 2,
// 4 … round trips, or when it will have something, and at the horizon in any case.
func (a *Account) Answer(now int64, from Lender, r *Request, reply *Reply) {
	a.turn(now)
	s := a.source(from.Name)
	left := s.left
	if !s.Answer(r, reply) {
		return
	}
	s.pause = min(max(2*s.pause, int64(max(from.RoundTrip, Gathering))), horizonTicks*a.tick)
	switch {
	case reply == nil && r.Want > 0:
		s.unsureUntil = s.renewal
	case reply == nil:
	case reply.Unknown:
		s.pause, s.unsureUntil = 0, 0
		s.arrears = 0
		a.forfeited += left
	default:
		s.free, s.freeAt, s.unsureUntil = reply.Free, s.sent+int64(reply.RetryAfter), 0
		s.repliedAt = now
		s.arrears = r.Owed
		if reply.Right > r.Right || reply.Right-r.Spent >= r.Want {
			s.pause = 0
		}
	}
	s.pausedUntil = min(max(now+s.pause, s.freeAt), now+horizonTicks*a.tick)
}

// GiveUpReserve has an account that only waits for another check give back what it has.
func (a *Account) GiveUpReserve(now int64) {
	if !a.busy(now) {
		a.shortAt = 0
	}
}

// ForgetDemand makes the account give back what it has borrowed, except for its need. After a reset the
// region has its own part again, and other regions may need their units.
func (a *Account) ForgetDemand() {
	clear(a.demand[:])
	a.shortAt = 0
	a.refusedAt = 0
}

// Over reports whether the account has nothing, and wants nothing.
func (a *Account) Over(now int64) bool {
	open := func(s *source) bool { return !s.Over(now) || now < s.unsureUntil }
	return a.need == 0 && now >= a.reserveUntil() && !slices.ContainsFunc(a.sources, open)
}

// Expire is Lease.Expire for all leases.
func (a *Account) Expire() {
	for _, s := range a.sources {
		s.Expire()
	}
}
