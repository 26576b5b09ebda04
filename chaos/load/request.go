package load

import (
	"context"
	"math"
	"time"

	"github.com/ringlimit/ringlimit/chaos/history"
)

// grant is the answer to a request for a hold.
type grant struct {
	Allowed bool
	Source  string           // as over HTTP
	Settle  func(cost int64) // of one that is allowed
}

// allowRequests lets requests run their time again after endRequests.
func (c *Clients) allowRequests() {
	if c.requests.Load().ended() {
		c.requests.Store(NewLife())
	}
}

// endRequests has the requests that run end and settle now. It does not wait for that.
func (c *Clients) endRequests() { c.requests.Load().End(c.History.Now()) }

// Request takes a hold, runs for a while if it is admitted, and settles a cost between nothing
// and all that it held. One that dies with its process costs nothing.
func (c *Clients) Request(ctx context.Context, key uint32) {
	began := c.History.Now()
	got, life, node, fault, ok := c.reserve(ctx, key)
	if !ok {
		c.homeless.Add(1)
		return
	}
	r := record(key, node, fault, &answer{Allowed: got.Allowed, Source: got.Source}, began, c.History.Now())
	r.Cost = 0
	if r.Allowed {
		select {
		case <-time.After(c.duration()):
			r.Cost = uint32(c.intn(int(c.Keys.Class(key).Reserve) + 1))
		case <-c.requests.Load().over:
		case <-life.over:
		}
		if r.End = c.History.Now(); life.ended() {
			r.End, r.Cost = max(r.Return, min(r.End, life.until.Load())), 0
		}
		got.Settle(int64(r.Cost))
	}
	if ctx.Err() == nil {
		c.History.Add(r)
	}
}

// duration is as often in one order of magnitude as in another: short requests keep slots changing
// hands, and long ones live through what happens to the cluster.
func (c *Clients) duration() time.Duration {
	const steps = 1000
	return time.Duration(float64(c.Shortest) * math.Pow(float64(c.Longest)/float64(c.Shortest), float64(c.intn(steps+1))/steps))
}

func (c *Clients) reserve(ctx context.Context, key uint32) (got grant, life *Life, node int, fault history.Fault, ok bool) {
	a, cost := c.ask(key), c.Keys.Class(key).Reserve
	programs := c.Programs()
	if len(programs) > 0 {
		p := programs[c.intn(len(programs))]
		got, err := p.reserve(ctx, a.Key, a.Route, cost)
		c.note(history.ByClient, err)
		return got, p.life, history.ByClient, faultOf(err), true
	}
	node, fault, ok = c.call(ctx, func(asking context.Context, e *Endpoint) error {
		v, err := e.reserve(asking, a, cost)
		life, got = e.Life, grant{v.Allowed, v.Source, func(cost int64) { c.settle(ctx, e, v.Hold, cost) }}
		return err
	})
	return got, life, node, fault, ok
}

// settleTries is how often a settle is sent that fails. To repeat it does no harm.
const settleTries = 3

func (c *Clients) settle(ctx context.Context, e *Endpoint, hold string, cost int64) {
	settle := func(ctx context.Context, e *Endpoint) error { return e.settle(ctx, hold, cost) }
	for range settleTries {
		err := c.patiently(ctx, e, settle)
		if err == nil {
			return
		}
		if e.Life.ended() {
			c.settleElsewhere(ctx, e.Node, settle)
			return
		}
		c.note(e.Node, err)
	}
}

// settleElsewhere settles a hold whose node was told to end. After SIGTERM another node has the hold, which would
// keep its slot for holdSeconds. After SIGKILL the hold is gone, so errors are expected and are not logged.
func (c *Clients) settleElsewhere(ctx context.Context, ended int, settle func(context.Context, *Endpoint) error) {
	for range settleTries {
		other, found := c.pick(map[int]bool{ended: true})
		if !found || c.patiently(ctx, &other, settle) == nil {
			return
		}
	}
}
