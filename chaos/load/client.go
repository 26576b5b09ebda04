package load

import (
	"context"
	"log/slog"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringlimit/ringlimit/chaos/history"
	"github.com/ringlimit/ringlimit/chaos/keyspace"
	"github.com/ringlimit/ringlimit/internal/collections/each"
)

// Clients ask for keys and record the answers. Safe for concurrent use.
type Clients struct {
	Keys      *keyspace.Space
	History   *history.History
	Endpoints func() []Endpoint // that are ready now
	Patience  time.Duration     // after which an answer is not waited for any more
	Secret    bool              // the keys are secrets
	Log       *slog.Logger      // for the first errors

	// InTurn makes the clients take the endpoints in turn, so that each gets an even load. By default
	// they choose at random.
	InTurn bool

	// Audited makes the clients use the costs and further rules of each class, and record a [history.Request] for each check.
	Audited bool

	Shortest, Longest time.Duration     // that a request with a hold runs
	Programs          func() []*Program // which take the holds; none: the endpoints do

	turn     atomic.Int64
	homeless atomic.Int64
	requests atomic.Pointer[Life] // while it has ended, requests with a hold are cut short

	mu   sync.Mutex
	rand *rand.Rand
	errs int    // how many there were
	last string // the last of them, for the reader
}

// New makes clients whose choices follow the seed.
func New(c *Clients, seed uint64) *Clients {
	c.rand = rand.New(rand.NewPCG(seed, 1))
	c.requests.Store(NewLife())
	return c
}

func (c *Clients) intn(n int) int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.rand.IntN(n)
}

// LastError is what went wrong last, or empty.
func (c *Clients) LastError() string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.last
}

// pick chooses one of the endpoints, except those that were tried.
func (c *Clients) pick(tried map[int]bool) (Endpoint, bool) {
	endpoints := slices.DeleteFunc(slices.Clone(c.Endpoints()), func(e Endpoint) bool { return tried[e.Node] })
	if len(endpoints) == 0 {
		return Endpoint{}, false
	}
	if c.InTurn {
		return endpoints[c.turn.Add(1)%int64(len(endpoints))], true
	}
	return endpoints[c.intn(len(endpoints))], true
}

// call calls ask with an endpoint, and tries another if the connection is
// refused, which proves that nothing was counted. Without any endpoint nothing is
// asked, and ok is false.
func (c *Clients) call(ctx context.Context, ask func(context.Context, *Endpoint) error) (node int, fault history.Fault, ok bool) {
	tried := map[int]bool{}
	for {
		endpoint, found := c.pick(tried)
		if !found {
			return node, history.Refused, len(tried) > 0
		}
		node = endpoint.Node
		err := c.patiently(ctx, &endpoint, ask)
		if fault = faultOf(err); fault != history.Refused {
			c.note(node, err)
			return node, fault, true
		}
		tried[node] = true
	}
}

func (c *Clients) patiently(ctx context.Context, endpoint *Endpoint, ask func(context.Context, *Endpoint) error) error {
	ctx, cancel := context.WithTimeout(ctx, c.Patience)
	defer cancel()
	return ask(ctx, endpoint)
}

// maxLogged bounds the log: all checks may fail.
const maxLogged = 1_000

func (c *Clients) note(node int, err error) {
	if err == nil {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.last = err.Error()
	if c.errs++; c.errs <= maxLogged {
		c.Log.Warn("no answer", "node", node, "error", err)
	}
}

// Homeless counts the checks that were not made because no node was ready.
func (c *Clients) Homeless() int64 { return c.homeless.Load() }

// Check asks once for a key.
func (c *Clients) Check(ctx context.Context, key uint32) {
	if c.Audited {
		c.auditedCheck(ctx, key)
		return
	}
	if _, r, ok := c.check(ctx, key, c.ask(key)); ok {
		c.History.Add(r)
	}
}

// check sends one check, and returns its answer and its record. ok is false if no node was ready, or if ctx has ended.
func (c *Clients) check(ctx context.Context, key uint32, question ask) (got answer, r history.Record, ok bool) {
	began := c.History.Now()
	node, fault, ok := c.call(ctx, func(ctx context.Context, e *Endpoint) (err error) {
		got, err = e.check(ctx, question)
		return err
	})
	if !ok {
		c.homeless.Add(1)
	}
	r = record(key, node, fault, &got, began, c.History.Now())
	return got, r, ok && ctx.Err() == nil
}

// batch asks for keys in one call, and returns the answers, or nil.
func (c *Clients) batch(ctx context.Context, keys []uint32) []answer {
	asks := each.Map(keys, c.ask)
	var got []answer
	began := c.History.Now()
	node, fault, ok := c.call(ctx, func(ctx context.Context, d *Endpoint) (err error) {
		got, err = d.checks(ctx, asks)
		return err
	})
	if !ok || ctx.Err() != nil {
		return nil
	}
	ended := c.History.Now()
	records := make([]history.Record, len(keys))
	if fault != history.Answered {
		got = make([]answer, len(keys))
	}
	for i, key := range keys {
		records[i] = record(key, node, fault, &got[i], began, ended)
		records[i].Batched = true
	}
	c.History.Add(records...)
	return got
}

func (c *Clients) ask(key uint32) ask {
	return ask{Key: c.Keys.Name(key), Route: c.Keys.Route(key), Secret: c.Secret, Attributes: c.Keys.Attributes(key)}
}

func record(key uint32, node int, fault history.Fault, a *answer, began, ended int64) history.Record {
	r := history.Record{Call: began, Return: ended, Key: key, Cost: 1, Node: uint16(node), Fault: fault}
	if fault != history.Answered {
		return r
	}
	source, ok := history.ParseSource(a.Source)
	if !ok {
		r.Fault = history.Wrong
		return r
	}
	r.Source, r.Allowed = source, a.Allowed
	r.Remaining = uint32(max(a.Remaining, 0))
	return r
}
