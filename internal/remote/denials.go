package remote

import (
	"hash/maphash"
	"net/netip"
	"slices"
	"sync/atomic"
	"time"

	"github.com/ringlimit/ringlimit/forward/fallback/countercache"
	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/verdicts"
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

	// generations has a number for each hash of a key. forget increases it, so that a denial that is still on its way is not
	// remembered.
	generations [4096]atomic.Uint32
	// repeatedAt has the time at which a denial was last repeated, for each hash of a key.
	repeatedAt [256]atomic.Int64
	// exempt has the hashes of routes and addresses that were recently exempt.
	exempt [256]atomic.Uint64
}

// A denial is a server's verdict. Its times are in Unix nanoseconds.
type denial struct {
	subject     subject
	verdict     limit.Verdict
	received    int64
	repeatUntil int64
	similar     *atomic.Int32 // in the entry of a client, how many denials the servers have sent until repeatUntil
}

// A subject has the hashes of a client's key and of the name of a limit in code. The rules count as one limit without a name.
type subject struct{ key, limit uint64 }

func (d *denials) subjectOf(req *limit.Request) subject {
	s := subject{key: maphash.String(d.seed, req.Key)}
	if req.Limit != nil {
		s.limit = maphash.String(d.seed, req.Limit.Name)
	}
	return s
}

// denialKeys are the keys under which the denial of a request is remembered.
type denialKeys struct {
	request        owner.ID
	client         owner.ID // zero unless the request has its own limit
	route, address uint64
	subject        subject
	generation     uint32 // of the key, before the request is sent
}

func newDenials() *denials {
	return &denials{cache: countercache.New[denial](denialsSize), seed: maphash.MakeSeed()}
}

// A charge has the fields of a request that select its counter, and say how much it takes.
type charge struct {
	key                        string
	limit                      limit.CallerLimit
	cost, estimate             int64
	preflight, secret, literal bool
	readable, holds            bool
}

// A circumstance has the other fields of a request on which its verdict may depend.
type circumstance struct {
	route, tier string
	ip, fullIP  netip.Addr
	attributes  uint64
	claimed     bool
	unverified  bool
}

func (d *denials) keysOf(req *limit.Request) denialKeys {
	c := charge{
		key: req.Key, cost: req.Cost, estimate: req.Estimate,
		preflight: req.Preflight, secret: req.Secret, readable: req.Readable, literal: req.Literal, holds: req.Holds != nil,
	}
	if req.Limit != nil {
		c.limit = *req.Limit
	}
	other := circumstance{route: req.Route, tier: req.Tier, ip: req.IP, fullIP: req.FullIP, claimed: req.Claimed, unverified: req.UnverifiedIP}
	for name, value := range req.Attributes {
		other.attributes += maphash.Comparable(d.seed, [2]string{name, value}) // a sum does not depend on the order
	}
	client := maphash.Comparable(d.seed, c)
	keys := denialKeys{
		request: owner.ID{Hi: client, Lo: client ^ maphash.Comparable(d.seed, other)},
		route:   maphash.String(d.seed, req.Route),
		address: maphash.Comparable(d.seed, req.IP),
		subject: d.subjectOf(req),
	}
	keys.generation = d.generationOf(keys.subject.key).Load()
	if req.Limit != nil {
		keys.client = owner.ID{Hi: client, Lo: client}
	}
	return keys
}

func (d *denials) generationOf(key uint64) *atomic.Uint32 {
	return &d.generations[key%uint64(len(d.generations))]
}

func (d *denials) exemptSlot(hash uint64) *atomic.Uint64 {
	return &d.exempt[hash%uint64(len(d.exempt))]
}

func (d *denials) get(now int64, id owner.ID) *denial {
	return d.cache.Find(now, id, func(*denial) bool { return true })
}

func (d *denials) put(sent, until int64, keys *denialKeys, id owner.ID, known denial) {
	call := owner.Call{ID: id}
	call.Rule = new(algorithm.Rule) // the id already covers the limit
	d.cache.Put(sent, until, &call, known)
	if d.generationOf(keys.subject.key).Load() != keys.generation { // checking first would leave a gap for forget
		d.cache.Drop(id)
	}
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
	if known := d.get(now, keys.request); known != nil && known.isRecent(now) {
		return d.repeat(now, known), true
	}
	if known := d.ofClient(now, keys); known != nil && known.isRecent(now) && known.similar.Load() >= floodDenials {
		return d.repeat(now, known), true
	}
	return v, false
}

// isRecent reports whether a denial may be repeated. A denial from the future means that the clock was set back.
func (known *denial) isRecent(now int64) bool {
	return known.received-int64(repeatFor) < now && now < known.repeatUntil
}

func (d *denials) repeat(now int64, known *denial) limit.Verdict {
	d.repeatedAt[known.subject.key%uint64(len(d.repeatedAt))].Store(now)
	return known.at(now)
}

// mayBeFlooding reports whether a denial of this client, or of a client with a similar hash, has just been repeated.
func (d *denials) mayBeFlooding(now int64, s subject) bool {
	return now-d.repeatedAt[s.key%uint64(len(d.repeatedAt))].Load() < int64(repeatFor)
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
	known := denial{subject: keys.subject, verdict: aged(*v, 0), received: received, repeatUntil: min(until, sent+int64(repeatFor))}
	d.put(sent, until, keys, keys.request, known)
	if req.Limit == nil || v.Reason == limit.Blocked { // a ban may be for one route or address
		return
	}
	if earlier := d.get(received, keys.client); earlier != nil && earlier.isRecent(received) {
		earlier.similar.Add(1)
		return
	}
	known.similar = new(atomic.Int32)
	known.similar.Store(1)
	d.put(sent, until, keys, keys.client, known)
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
		return algorithm.InUseFor
	case verdicts.HasWait(v):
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
