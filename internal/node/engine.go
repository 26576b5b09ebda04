package node

import (
	"context"

	"github.com/ringlimit/ringlimit/internal/advice/explain"
	"github.com/ringlimit/ringlimit/internal/counter"
	"github.com/ringlimit/ringlimit/internal/customer/keytext"
	"github.com/ringlimit/ringlimit/internal/customer/privacy"
	"github.com/ringlimit/ringlimit/internal/engine"
	"github.com/ringlimit/ringlimit/internal/hold"
	"github.com/ringlimit/ringlimit/internal/node/merging"
	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/status"
	"github.com/ringlimit/ringlimit/internal/usage"
	"github.com/ringlimit/ringlimit/internal/usage/search"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/membership"
)

// newEngine connects an engine to a cluster.
func (n *Node) newEngine(cluster *merging.Cluster) *engine.Engine {
	return engine.New(engine.Config{
		Rules:      n.rules,
		Counters:   n.router,
		Recall:     n.router.Recall,
		Holds:      n.holds.Requester.Registry(),
		Now:        n.clock.Now,
		HoldStore:  n.holds.Envoy,
		Namer:      n.namer,
		NamerReady: cluster.HasNamingKey,
		HidesKey:   n.hidesKey,
		RegionPart: n.regions.Part,
		Explain:    explain.JSON[*rules.Set],
		Metrics:    n.metrics,
		Tracer:     n.cfg.Tracer,
		Recorder:   n.recorder,
		Denials:    &n.gatherer.Denials,
		Aliases:    &n.gatherer.Aliases,
		Privacy:    privacy.Policy{Names: n.cfg.Names, Hide: n.showValue, LogClients: n.cfg.LogClients},

		NoCallerLimits: n.cfg.NoCallerLimits,
	})
}

// newView connects a view of the usage to a node that has its engine.
func newView(n *Node) *usage.View {
	cfg := usage.Config{ViewConfig: n.ViewConfig()}
	if n.cfg.LimitsInCode { // other instances may have checked them
		cfg.HasCallerLimits = func() bool { return true }
	}
	searches := search.NewQueue()
	cfg.Search = func(ctx context.Context, q *search.Query) (search.Result, error) {
		return searches.Run(ctx, n.gatherer.Reader(), q)
	}
	cfg.Aliases = func(ctx context.Context) search.AliasesByCounter { return search.AllAliases(ctx, n.gatherer.Reader()) }
	cfg.KeysAreCredentials = n.countsCredentials
	cfg.Bans = n.Bans
	cfg.ListEntry = n.ListEntry
	cfg.Raise = n.Raise
	cfg.Recent = func(ctx context.Context) status.Recent { return n.survey(ctx, true).Recent() }
	cfg.Cluster = &usage.Cluster{
		ReceiptOf:    func(counter []byte) []byte { return n.table.PaymentsName(n.seed.ID(counter)) },
		Forget:       n.forgetEverywhere,
		ResetRegions: n.regions.Reset,
		NoteReset:    n.noteReset,
		Metrics:      n.metrics,
		Logger:       n.cfg.Logger,
	}
	return usage.New(cfg)
}

// Location says where the counter of a request is, and what is left of it.
type Location struct {
	Partition int
	Owner     membership.NodeID // empty while no node serves, and when there is no counter
	Verdict   limit.Verdict     // the result of a peek
	Name      string            // the name under which the client is counted: its key, or a hash of it
	Holding   *hold.Holding     // nil if no request holds units of the counter
}

// Locate finds the owner of req's counter and asks it what is left.
func (n *Node) Locate(ctx context.Context, req limit.Request) (Location, error) {
	keytext.FitRequest(&req)
	v, binding, err := n.Inspect(ctx, req)
	if err != nil {
		return Location{}, err
	}
	name := n.namer.Name(&req)
	if n.namer == nil && (req.Secret || binding.IsSpelled() && n.hidesKey(binding)) {
		name = counter.HideKey(name)
	}
	return n.locationOf(ctx, name, binding, v), nil
}

// LocateDescriptor is Locate for one of Envoy's descriptors.
func (n *Node) LocateDescriptor(ctx context.Context, domain, descriptor string) (Location, error) {
	v, counter, err := n.InspectDescriptor(ctx, domain, descriptor)
	if err != nil {
		return Location{}, err
	}
	return n.locationOf(ctx, descriptor, counter, v), nil
}

// locationOf returns the location of a counter, which may be nil, whose peek has the verdict v.
func (n *Node) locationOf(ctx context.Context, name string, counter []byte, v limit.Verdict) Location {
	at := Location{Verdict: v, Name: name}
	if counter == nil {
		return at
	}
	at.Partition, at.Owner, _ = n.router.Locate(counter)
	if v.InUse > 0 {
		shares := n.holds.Owner.HoldingAt(ctx, at.Owner, counter)
		if holder, ok := n.router.RedirectedTo(at.Partition); ok && len(shares) == 0 { // the owner is still joining
			shares = n.holds.Owner.HoldingAt(ctx, holder, counter)
		}
		at.Holding = &hold.Holding{Shares: shares}
	}
	return at
}
