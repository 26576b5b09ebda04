package region

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"log/slog"
	"net"
	"reflect"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/lease/borrow"
	"github.com/ringlimit/ringlimit/internal/lease/leaserpc"
	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/timing"
	"github.com/ringlimit/ringlimit/owner"
)

// Rules are those of the cluster, and its record of the regions: a *live.Rules.
type Rules interface {
	Set() *rules.Set
	RegionHistory() []byte
	PutRegionHistory(was, is []byte) error
}

// Config is what Regions need. Without a Name the node has no links: it decides by the cluster's part, and
// borrows nothing. Then it needs only Rules, Table, Now and Logger.
type Config struct {
	Name string // of this region
	// Certificates returns the node's, which has Name as a DNS name, and the authorities of those of the others.
	Certificates func() (own *tls.Certificate, authorities *x509.CertPool)
	Dial         func(ctx context.Context, address string) (net.Conn, error) // nil: TCP
	Rules        Rules
	// Spread reports whether all members have the rules that this node has.
	Spread func() bool
	// Naming returns a text that is the same in clusters whose counters have the same names.
	Naming func() string
	Table  *owner.Table
	Lend   leaserpc.Lend // by the owners in this cluster
	Now    func() int64  // Unix nanoseconds
	Logger *slog.Logger
	// Replicate is owner.Debts.Replicate.
	Replicate func(*owner.Call)
	// Reset resets counters of global limits in this cluster, for another region. If it is nil, resets are refused.
	Reset func(ctx context.Context, from string, counters []algorithm.Charge) error
}

// Regions is a node's side of the global limits. It is safe for concurrent use.
type Regions struct {
	cfg       Config
	parts     atomic.Pointer[parts]
	renewing  sync.Mutex
	links     atomic.Pointer[links]
	catalogs  catalogCache
	unwritten atomic.Pointer[error] // why the record is not what it should be
	news      chan struct{}
	stepped   chan struct{} // receives after a step, if somebody waits

	told []string // the warnings that the log has

	// idsByHash is rules.Set.IDsByHash as of the latest audit. Making it takes too long for a partition's lock.
	idsByHash atomic.Pointer[map[string]string]
}

// links are those for one list of regions. So what they have heard was said after the list came.
type links struct {
	list    []rules.Region
	all     []*link
	stop    context.CancelFunc
	running sync.WaitGroup
}

// New makes Regions that have no links before Run is called.
func New(cfg Config) *Regions {
	r := &Regions{cfg: cfg, news: make(chan struct{}, 1), stepped: make(chan struct{})}
	r.links.Store(&links{stop: func() {}})
	r.unwritten.Store(new(error))
	r.idsByHash.Store(new(map[string]string))
	r.renew()
	if cfg.Table != nil { // only Run needs a table
		cfg.Table.SetDebts(owner.Debts{Part: r.shareOf, Replicate: cfg.Replicate})
	}
	return r
}

// RulesChanged says that other rules are in force. It never blocks.
func (r *Regions) RulesChanged() { timing.Signal(r.news) }

// Run keeps the links and the cluster's record, and borrows, until ctx ends.
func (r *Regions) Run(ctx context.Context) {
	var borrowing sync.WaitGroup
	defer borrowing.Wait()
	if r.cfg.Name != "" {
		borrowing.Go(func() { r.borrow(ctx) })
		borrowing.Go(func() { r.audit(ctx) })
	}
	defer func() { r.links.Load().close() }()
	for {
		r.step(ctx)
		var again <-chan time.Time
		if len(r.current().set.Regions()) > 0 {
			again = time.After(helloEvery)
		}
		select {
		case <-again:
		case <-r.news:
		case <-ctx.Done():
			return
		}
	}
}

// meetTime is how long a new cluster waits for the first answers of the others.
const meetTime = 5 * time.Second

// Meet returns when a new cluster has asked each other region once, and so knows whether it has its part or has
// to wait for it. Run has to be running.
func (r *Regions) Meet(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, meetTime)
	defer cancel()
	if p := r.current(); !r.linked(p) || !p.history.New {
		return
	}
	for {
		select {
		case <-r.stepped:
			return
		case <-time.After(borrow.Gathering):
			timing.Signal(r.news)
		case <-ctx.Done():
			return
		}
	}
}

// linked reports whether this node speaks for its cluster.
func (r *Regions) linked(p *parts) bool {
	return p.history != nil && p.history.Region == r.cfg.Name && len(p.set.Regions()) > 0
}

func (r *Regions) step(ctx context.Context) {
	p := r.current()
	ls := r.connect(ctx, p)
	var lenders []borrow.Lender
	tried := true
	for _, l := range ls.all {
		s := l.state.Load()
		if tried = tried && s.tried; s.err == nil && s.naming == r.cfg.Naming() {
			lenders = append(lenders, borrow.Lender{Name: l.region.Name, RoundTrip: s.roundTrip})
		}
	}
	r.cfg.Table.SetLenders(lenders)
	if r.linked(p) && r.record(p, ls.heard()) && tried {
		timing.Signal(r.stepped)
	}
	if tried {
		r.logWarnings()
	}
}

// connect returns the links for the list of p.
func (r *Regions) connect(ctx context.Context, p *parts) *links {
	var list []rules.Region
	if r.linked(p) {
		list = p.set.Regions()
	}
	ls := r.links.Load()
	if reflect.DeepEqual(ls.list, list) {
		return ls
	}
	ls.close()
	ls = &links{list: list}
	ctx, ls.stop = context.WithCancel(ctx)
	for _, region := range list {
		if region.Name != r.cfg.Name && !region.Gone {
			l := newLink(&r.cfg, region, &r.catalogs, func() { timing.Signal(r.news) })
			ls.all = append(ls.all, l)
			ls.running.Go(func() { l.run(ctx) })
		}
	}
	r.links.Store(ls)
	return ls
}

func (ls *links) close() {
	ls.stop()
	ls.running.Wait()
}

func (ls *links) to(region string) *link {
	if i := slices.IndexFunc(ls.all, func(l *link) bool { return l.region.Name == region }); i >= 0 {
		return ls.all[i]
	}
	return nil
}

// heard returns the histories of the regions that answer.
func (ls *links) heard() map[string]*History {
	heard := map[string]*History{}
	for _, l := range ls.all {
		if h := l.state.Load().history; h != nil {
			heard[l.region.Name] = h
		}
	}
	return heard
}

// record writes what has changed in the history, and reports whether the cluster has it. The record tells other
// regions that this one has a list, so it waits until all nodes do.
func (r *Regions) record(p *parts, heard map[string]*History) bool {
	h, now := p.history, r.cfg.Now()
	switch {
	case p.kept == nil && r.cfg.Table.Stats().Counters > 0:
		h = h.clone()
		h.Alone = now
	case p.kept != nil && h != p.kept:
		if !r.cfg.Spread() {
			return false
		}
		h = p.kept.with(now, h.latest().Weights)
	}
	var err error
	if next := h.after(now, heard, p.gone).encode(); !bytes.Equal(next, p.record) {
		err = r.cfg.Rules.PutRegionHistory(p.record, next)
	}
	r.unwritten.Store(&err)
	return err == nil
}
