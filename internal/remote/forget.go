package remote

import "github.com/ringlimit/ringlimit/limit"

// forget drops a client's denials by one limit, under which the client may have got quota back.
func (d *denials) forget(now int64, s subject) {
	d.generationOf(s.key).Add(1)
	d.cache.DropIf(now, func(known *denial) bool { return known.subject == s })
}

// forgetAll drops a client's denials by all limits.
func (d *denials) forgetAll(now int64, s subject) {
	d.generationOf(s.key).Add(1)
	d.cache.DropIf(now, func(known *denial) bool { return known.subject.key == s.key })
}

// forgetOnSettle returns a hold that makes the client's next request go to a server once it is settled. h may be nil.
func (d *denials) forgetOnSettle(req *limit.Request, h *limit.Hold) *limit.Hold {
	if h == nil {
		return nil
	}
	return new(limit.NewHold(forgettingHolder{d, d.subjectOf(req), h}))
}

type forgettingHolder struct {
	denials *denials
	subject subject
	hold    *limit.Hold
}

func (f forgettingHolder) Settle(cost int64) {
	f.hold.Settle(cost)
	f.denials.forget(now(), f.subject)
}
