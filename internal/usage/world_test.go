package usage_test

import (
	"bytes"
	"context"
	"encoding/json"
	"log/slog"
	"slices"
	"time"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/customer"
	"github.com/ringlimit/ringlimit/internal/customer/privacy"
	"github.com/ringlimit/ringlimit/internal/engine"
	"github.com/ringlimit/ringlimit/internal/hold"
	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/rules/renames"
	"github.com/ringlimit/ringlimit/internal/status"
	"github.com/ringlimit/ringlimit/internal/usage"
	"github.com/ringlimit/ringlimit/internal/usage/listing"
	"github.com/ringlimit/ringlimit/internal/usage/search"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/owner"
)

type tester interface {
	Helper()
	Fatalf(format string, args ...any)
	Context() context.Context
}

var hashKey = [16]byte{1}

// A world is an engine and a view on one table, with a clock and rules that a test changes.
type world struct {
	*usage.View
	cfg     usage.Config
	t       tester
	engine  *engine.Engine
	table   *engine.Table
	namer   *rules.Namer
	now     time.Time
	file    string
	set     *rules.Set
	former  map[rules.EntityName][]renames.Former
	listErr error // of listings and searches
	denials search.Denials
	aliases search.Aliases

	listings int                     // how often the counters were listed or searched
	refunds  [][]owner.Call          // each batch
	isLate   func(*owner.Call) bool  // reports whether the owner misses the deadline of a peek; it may be nil
	fail     func(*owner.Call) error // returns the error of a single call; it may be nil
}

func newWorld(t tester, names rules.Names, file string) *world {
	w := &world{t: t, now: time.Date(2027, 1, 10, 7, 0, 0, 0, time.UTC), former: map[rules.EntityName][]renames.Former{}}
	policy := privacy.Policy{Names: names}
	var namerReady func() bool
	if names != rules.PlainNames {
		namerReady = func() bool { return true }
		w.namer = customer.NewNamer(names, hashKey)
		policy.Hide = w.namer.Hash
	}
	clock := func() int64 { return w.now.UnixNano() }
	w.table = engine.NewTable(owner.Config{Partitions: 4, Now: clock, QuotaPercent: 80})
	holds := hold.NewRegistry(hold.Config{Requester: 1, Partitions: 4, Locate: w.table.Locate, Now: clock, Send: func(owner.Call, bool) {}})
	w.engine = engine.New(engine.Config{
		Rules: w, Counters: w, Holds: holds, Now: clock, Namer: w.namer, NamerReady: namerReady, Privacy: policy, Denials: &w.denials,
		Aliases:    &w.aliases,
		RegionPart: func(r *algorithm.Rule) *algorithm.Rule { return r.WithPart(r.PartOf(0, 1, 2)) }, // one of two regions
	})
	w.cfg = usage.Config{ViewConfig: w.engine.ViewConfig()}
	w.changeView(func(cfg *usage.Config) { cfg.Search = w.search })
	w.configure(file)
	return w
}

// changeView replaces the view by a view with a changed configuration.
func (w *world) changeView(change func(*usage.Config)) {
	change(&w.cfg)
	w.View = usage.New(w.cfg)
}

// configure replaces the rules. Like a node, it remembers the former names of counters.
func (w *world) configure(file string) {
	if file == w.file {
		return
	}
	w.file = file
	next, err := rules.Parse("rules.yaml", []byte(file))
	w.must(err)
	next = next.HashingNames(w.namer)
	names := []rules.EntityName{{Kind: rules.ClientEntity, Name: "own"}} // the only client whose own rules change
	for _, tier := range next.Tiers() {
		names = append(names, rules.EntityName{Kind: rules.TierEntity, Name: tier})
	}
	for _, name := range names {
		if w.set == nil {
			break
		}
		if list, changed := w.set.FormerCountersAfter(name, &next.Table, w.now); changed {
			w.former[name] = list
		}
	}
	w.set = next.WithCounterHistory(w.former, w.now)
}

// advanceTo sets the clock. Like a node, it stops charging the former names that have ended.
func (w *world) advanceTo(now time.Time) {
	w.now = now
	w.set = w.set.WithCounterHistory(w.former, now)
}

func (w *world) must(err error) {
	w.t.Helper()
	if err != nil {
		w.t.Fatalf("%v", err)
	}
}

func (w *world) Set() *rules.Set { return w.set }

func (w *world) DecideAll(_ context.Context, calls []owner.Call, verdicts []limit.Verdict) error {
	if calls[0].Mode == algorithm.Refund {
		w.refunds = append(w.refunds, slices.Clone(calls))
	}
	for i := 0; w.fail != nil && i < len(calls); i++ {
		if err := w.fail(&calls[i]); err != nil {
			return err
		}
	}
	return w.table.DecideAll(w.now.UnixNano(), calls, verdicts)
}

func (w *world) ViewAll(_ context.Context, calls []owner.Call, verdicts []limit.Verdict) error {
	return w.table.ViewAll(w.now.UnixNano(), calls, verdicts)
}

func (w *world) Decide(ctx context.Context, call *owner.Call, v *limit.Verdict) error {
	verdicts := make([]limit.Verdict, 1)
	err := w.DecideAll(ctx, []owner.Call{*call}, verdicts)
	*v = verdicts[0]
	return err
}

func (w *world) DecideEach(ctx context.Context, calls []owner.Call, answer func(int, *limit.Verdict, error)) {
	for i := range calls {
		var v limit.Verdict
		if w.isLate != nil && w.isLate(&calls[i]) {
			answer(i, &limit.Verdict{Allowed: true, Source: limit.SourceFallback}, nil)
			continue
		}
		err := w.Decide(ctx, &calls[i], &v)
		answer(i, &v, err)
	}
}

func (w *world) list(_ context.Context, visit func(*listing.Page) error) error {
	w.listings++
	if w.listErr != nil {
		return w.listErr
	}
	return w.table.List(w.now.UnixNano(), visit)
}

func (w *world) search(ctx context.Context, q *search.Query) (search.Result, error) {
	w.listings++
	if w.listErr != nil {
		return search.Result{}, w.listErr
	}
	result, err := w.table.Search(ctx, w.now.UnixNano(), q)
	result.Aliases = w.aliases.Of(w.now.UnixNano(), q)
	result.Denials = w.denials.Of(w.now.UnixNano(), q)
	return result, err
}

func (w *world) check(req limit.Request) limit.Verdict {
	w.t.Helper()
	v, err := w.engine.Check(w.t.Context(), req)
	w.must(err)
	return v
}

// reserve starts a request that holds its cost until the test ends.
func (w *world) reserve(req limit.Request) {
	w.t.Helper()
	_, v, err := w.engine.Reserve(w.t.Context(), req)
	w.must(err)
	if !v.Allowed {
		w.t.Fatalf("the reservation is denied: %+v", v)
	}
}

func (w *world) report(req limit.Request) limit.Usage {
	w.t.Helper()
	report, err := w.Usage(w.t.Context(), req)
	w.must(err)
	return report
}

func (w *world) export(filter status.CounterFilter) (all []status.Counter) {
	w.t.Helper()
	w.must(w.ListUsage(w.t.Context(), w.list, filter, func(counters []status.Counter, _ float64) error {
		all = append(all, counters...)
		return nil
	}))
	return all
}

func (w *world) find(subject status.Subject, req limit.Request) status.Lookup {
	w.t.Helper()
	found, err := w.FindCustomer(w.t.Context(), subject, req)
	w.must(err)
	return found
}

func (w *world) reset(req status.ResetRequest) status.ResetReport {
	w.t.Helper()
	report, err := w.ResetCustomer(w.t.Context(), req, "")
	w.must(err)
	return report
}

// An event is a line of the log of quota events.
type event struct {
	Msg, Tier, Rule, Counter, Client, Account, Hidden string
	Used, Limit                                       int64
}

// events returns the quota events since the last call.
func (w *world) events() (all []event) {
	var log bytes.Buffer
	ended, cancel := context.WithCancel(w.t.Context())
	cancel()
	w.LogQuotaEvents(ended, w.table, slog.New(slog.NewJSONHandler(&log, nil)))
	for line := range bytes.Lines(log.Bytes()) {
		var e event
		w.must(json.Unmarshal(line, &e))
		all = append(all, e)
	}
	return all
}

func key(name string) status.Subject { return status.Subject{Kind: status.KeySubject, Name: name} }

func account(name string) status.Subject {
	return status.Subject{Kind: status.AccountSubject, Name: name}
}

func address(text string) status.Subject {
	return status.Subject{Kind: status.AddressSubject, Name: text}
}

func model(name string) map[string]string { return map[string]string{"model": name} }
