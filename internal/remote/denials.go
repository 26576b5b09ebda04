package remote

import (
	"hash/maphash"
	"net/netip"
	"slices"
	"sync/atomic"
	"time"

	"github.com/ringlimit/ringlimit/internal/fallback/countercache"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/owner"
)

const (
	denialsSize = 4096
	// repeatFor is how long a denial is repeated without asking a server. A reset or a raise goes unnoticed for that long.
	repeatFor = time.Second
	// floodDenials is how many different requests of a client the servers must deny within repeatFor. The denial is then
	// repeated for the client's other paths and addresses too.
	floodDenials = 16
)

// denials remembers the servers' denials, in the table that a node uses for its deny cache.
//
// A node knows the rules and the lists, so it can look a denial up by its counter. This process knows neither. It repeats a denial
// only for the same request, because another path or address may be exempt. A flood over many paths would get around that, so
// for a limit in code there is also an entry for the client.
type denials struct {
	cache countercache.Cache[denial]
	seed  maphash.Seed

	// generations has a number for each hash of a key. It is part of the keys of the cache, so increasing it forgets a client's
	// denials, including the answers that are still on their way.
	generations [256]atomic.Uint64
	// exempt has the hashes of routes and addresses that were recently exempt.
	exempt [256]atomic.Uint64
}

// A denial is a server's verdict. Its times are in Unix nanoseconds.
type denial struct {
	verdict     limit.Verdict
	received    int64
	repeatUntil int64
	similar     *atomic.Int32 // in the entry of a client, how many denials the servers have sent until repeatUntil
}

// denialKeys are the keys under which the denial of a request is remembered.
type denialKeys struct {
	request        owner.ID
	client         owner.ID // zero unless the request has its own limit
	route, address uint64
}

func newDenials() *denials {
	return &denials{cache: countercache.New[denial](denialsSize), seed: maphash.MakeSeed()}
}

// A charge has the fields of a request that select its counter, and say how much it takes.
type charge struct {
	key                        string
	generation                 uint64
	limit                      limit.CallerLimit
	cost, estimate             int64
	preflight, secret, literal bool
	holds                      bool
}

// A circumstance has the other fields of a request on which its verdict may depend.
type circumstance struct {
	route, tier string
	ip, fullIP  netip.Addr
	attributes  uint64
	claimed     bool
}

func (d *denials) keysOf(req *limit.Request) denialKeys {
	c := charge{
		key: req.Key, generation: d.generationOf(req.Key).Load(), cost: req.Cost, estimate: req.Estimate,
		preflight: req.Preflight, secret: req.Secret, literal: req.Literal, holds: req.Holds != nil,
	}
	if req.Limit != nil {
		c.limit = *req.Limit
	}
	other := circumstance{route: req.Route, tier: req.Tier, ip: req.IP, fullIP: req.FullIP, claimed: req.Claimed}
	for name, value := range req.Attributes {
		other.attributes += maphash.Comparable(d.seed, [2]string{name, value}) // a sum does not depend on the order
	}
	client := maphash.Comparable(d.seed, c)
	keys := denialKeys{
		request: owner.ID{Hi: client, Lo: client ^ maphash.Comparable(d.seed, other)},
		route:   maphash.String(d.seed, req.Route),
		address: maphash.Comparable(d.seed, req.IP),
	}
	if req.Limit != nil {
		keys.client = owner.ID{Hi: client, Lo: client}
	}
	return keys
}

func (d *denials) generationOf(key string) *atomic.Uint64 {
	return &d.generations[maphash.String(d.seed, key)%uint64(len(d.generations))]
}

func (d *denials) exemptSlot(hash uint64) *atomic.Uint64 {
	return &d.exempt[hash%uint64(len(d.exempt))]
}

func (d *denials) get(now int64, id owner.ID) *denial {
	return d.cache.Find(now, id, func(*denial) bool { return true })
}

func (d *denials) put(sent, until int64, id owner.ID, known denial) {
	call := owner.Call{ID: id}
	call.Rule = new(limit.Rule) // the id already covers the limit
	d.cache.Put(sent, until, &call, known)
}

// ofClient returns the client's entry, unless the request may be exempt.
func (d *denials) ofClient(now int64, keys *denialKeys) *denial {
	mayBeExempt := d.exemptSlot(keys.route).Load() == keys.route || d.exemptSlot(keys.address).Load() == keys.address
	if mayBeExempt {
		return nil
	}
	return d.get(now, keys.client)
}

// recent returns a denial that may be repeated without asking a server.
func (d *denials) recent(now int64, keys *denialKeys) (v limit.Verdict, found bool) {
	if known := d.get(now, keys.request); known != nil && now < known.repeatUntil {
		return known.at(now), true
	}
	if known := d.ofClient(now, keys); known != nil && now < known.repeatUntil && known.similar.Load() >= floodDenials {
		return known.at(now), true
	}
	return v, false
}

// unexpired returns a denial whose wait is not over. It may be old, so it suits only a request that no server answers.
func (d *denials) unexpired(now int64, keys *denialKeys) (v limit.Verdict, found bool) {
	known := d.get(now, keys.request)
	if known == nil {
		known = d.ofClient(now, keys)
	}
	if known == nil {
		return v, false
	}
	return known.at(now), true
}

// learn takes a server's verdict on a request that was sent and answered at the given times.
func (d *denials) learn(sent, received int64, keys *denialKeys, req *limit.Request, v *limit.Verdict) {
	if v.Allowed {
		d.learnAllowed(sent, keys, req, v)
		return
	}
	until := sent + int64(lifetime(v))
	if req.Peek || until <= received {
		return
	}
	known := denial{verdict: aged(*v, 0), received: received, repeatUntil: min(until, sent+int64(repeatFor))}
	d.put(sent, until, keys.request, known)
	if req.Limit == nil || v.Reason == limit.Blocked { // a ban may be for one route or address
		return
	}
	if earlier := d.get(received, keys.client); earlier != nil && received < earlier.repeatUntil {
		earlier.similar.Add(1)
		return
	}
	known.similar = new(atomic.Int32)
	known.similar.Store(1)
	d.put(sent, until, keys.client, known)
}

// learnAllowed drops the denials that a verdict contradicts. A request that was sent before a denial arrived
// contradicts nothing, because the denial may have overtaken its answer.
func (d *denials) learnAllowed(sent int64, keys *denialKeys, req *limit.Request, v *limit.Verdict) {
	drop := func(id owner.ID) {
		if known := d.get(sent, id); known != nil && known.received < sent {
			d.cache.Drop(id)
		}
	}
	drop(keys.request)
	if req.Limit != nil && v.Rule == nil && v.Limits() == nil { // the verdict of a dry run has no Rule either
		d.exemptSlot(keys.route).Store(keys.route)
		d.exemptSlot(keys.address).Store(keys.address)
		return
	}
	drop(keys.client)
}

// lifetime returns how long a denial remains true, unless an operator or a refund changes the counter.
func lifetime(v *limit.Verdict) time.Duration {
	switch {
	case v.Source == limit.SourceFallback, v.Reason == limit.TurnTooLate, v.Reason == limit.TooManyHolds:
		return 0
	case v.Reason == limit.InUse:
		return limit.InUseFor
	case v.HasWait():
		return min(v.RetryAfter, limit.MaxWindow)
	}
	return repeatFor
}

// at returns the denial as of a later time.
func (known *denial) at(now int64) limit.Verdict {
	return aged(known.verdict, time.Duration(max(0, now-known.received)))
}

// aged returns a copy of a verdict whose times are shorter by age, and whose source is the deny cache.
func aged(v limit.Verdict, age time.Duration) limit.Verdict {
	if limits := slices.Clone(v.Limits()); limits != nil {
		for i := range limits {
			limits[i] = aged(limits[i], age)
		}
		return limit.Combine(limits)
	}
	v.RetryAfter = max(0, v.RetryAfter-age)
	v.ResetAfter = max(0, v.ResetAfter-age)
	if v.Source != limit.NoSource {
		v.Source = limit.SourceDenyCache
	}
	return v
}

// forget drops the denials of a client who may have got quota back.
func (d *denials) forget(key string) { d.generationOf(key).Add(1) }

// forgetOnSettle returns a hold that makes the client's next request go to a server once it is settled. h may be nil.
func (d *denials) forgetOnSettle(key string, h *limit.Hold) *limit.Hold {
	if h == nil {
		return nil
	}
	return new(limit.NewHold(forgettingHolder{d, key, h}))
}

type forgettingHolder struct {
	denials *denials
	key     string
	hold    *limit.Hold
}

func (f forgettingHolder) Settle(cost int64) {
	f.hold.Settle(cost)
	f.denials.forget(f.key)
}
