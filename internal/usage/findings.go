package usage

import (
	"bytes"
	"cmp"
	"context"
	"net/http"
	"slices"
	"sort"
	"time"

	"github.com/ringlimit/ringlimit/front"
	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/counter"
	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/rules/match"
	"github.com/ringlimit/ringlimit/internal/usage/search"
	"github.com/ringlimit/ringlimit/limit"
)

const (
	// lookupSearchTime is how long a lookup or a report searches. A person is waiting for it.
	lookupSearchTime = 3 * time.Second
	// resetSearchTime is longer, so that a reset outlasts a failover.
	resetSearchTime = 8 * time.Second
	// maxShownVariants is how many counters a lookup shows that the rules alone do not lead to.
	maxShownVariants = 200
	// denialGrace is how long after its end a denial still tells a client's IP address and attributes. They change more
	// often than its account.
	denialGrace = 5 * time.Minute
)

// findings are the results of the searches for one customer. A nil *findings means that nothing is searched.
type findings struct {
	patience time.Duration // for each search
	asked    search.Query
	counters []foundCounter  // sorted by name
	denials  []search.Denial // the latest comes first
	aliases  search.AliasesByCounter
	missed   error // why counters may be missing

	hidden, readable []string // keys, by how the found counters have them
	secret           []string // the hidden names of the counters that were marked as those of a credential
}

// A foundCounter is a counter that exists. Its Rule is nil.
type foundCounter struct {
	match.Counted
	last *algorithm.Rule // the rule that last applied, without any raise; only its Spec is reliable
	used bool

	alias search.Alias // zero unless the counter is a store's
}

// search adds the results of a query to f, unless f has them already or a search has failed. The results include
// the counters that stores have for the query's clients.
func (v *View) search(ctx context.Context, f *findings, q *search.Query) {
	v.searchOnce(ctx, f, q)
	v.searchOnce(ctx, f, f.aliasedKeys())
	f.applyAliases()
}

func (v *View) searchOnce(ctx context.Context, f *findings, q *search.Query) {
	if !f.asked.Add(q) || f.missed != nil {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, f.patience)
	defer cancel()
	result, err := v.searchStored(ctx, f)
	f.missed = err
	f.aliases.Add(result.Aliases)
	for _, found := range result.Counters {
		if c, ok := match.ParseCounter(found.Name); ok {
			f.counters = append(f.counters, foundCounter{Counted: c, last: withoutRaise(found.Rule), used: found.Used})
		}
	}
	sort.SliceStable(f.counters, func(i, j int) bool {
		a, b := f.counters[i], f.counters[j]
		if order := bytes.Compare(a.Counter, b.Counter); order != 0 {
			return order < 0
		}
		return !a.IsBlock && b.IsBlock
	})
	f.counters = slices.CompactFunc(f.counters, func(a, b foundCounter) bool { return bytes.Equal(a.Counter, b.Counter) })
	if f.denials == nil {
		f.denials = result.Denials
		sort.SliceStable(f.denials, func(i, j int) bool { return f.denials[j].At < f.denials[i].At })
	}
}

// queryFor returns the query for the counters of a client with these names, and for those of its account.
func (v *View) queryFor(set *rules.Set, names []limit.Request) *search.Query {
	var all search.Query
	for _, req := range names {
		q := search.Query{Clients: v.countedNames(set, &req), Accounts: []string{set.AccountOf(&req)}}
		if isForAddress(&req) {
			q.Addresses = []string{req.IP.String()}
		}
		all.Add(&q)
	}
	for _, spelled := range v.spelledNames(set, names[0]) {
		all.Add(&search.Query{Clients: []string{v.cfg.Namer.Name(&spelled)}})
	}
	for _, network := range v.networkNames(set, names[0]) {
		all.Networks = append(all.Networks, v.cfg.Namer.Name(&network))
		if isUsualNetwork(network.Key) {
			all.Add(&search.Query{Clients: []string{v.cfg.Namer.Name(&network)}})
		}
	}
	return &all
}

// countedNames returns what stands for the client of req in the names of counters.
func (v *View) countedNames(set *rules.Set, req *limit.Request) []string {
	switch {
	case req.Key == "":
		return nil
	case !req.Secret || v.cfg.Namer == nil:
		return []string{req.Key}
	case set.Names() == rules.BothNames:
		return []string{req.Key, v.cfg.Namer.Name(req)}
	}
	return []string{v.cfg.Namer.Name(req)}
}

// isForAddress reports whether the customer of req is an IP address, and not a key that has come from there.
func isForAddress(req *limit.Request) bool {
	return req.IP.IsValid() && !req.Literal && isAddress(req.Key)
}

// countersOf returns the found counters that belong to the customer of req or to its account, and that agree with the
// other values of req.
func (v *View) countersOf(set *rules.Set, req *limit.Request, f *findings) (own []foundCounter) {
	if f == nil || req.Limit != nil {
		return nil
	}
	names := v.countedNames(set, req)
	account := set.AccountOf(req)
	for _, c := range f.counters {
		var belongs bool
		switch {
		case c.Client != "":
			belongs = c.isOf(names) && (account == "" || c.Account == "" || c.Account == account)
		case c.Account != "":
			belongs = c.Account == account
		default:
			belongs = isForAddress(req) && c.Others[counter.ByIP] != "" || hasValues(req, c.Others)
		}
		if belongs && agrees(req, c.Others) && !c.isNeighborOf(req) {
			own = append(own, c)
		}
	}
	return own
}

// agrees reports whether the values of a counter leave the attributes and the address of req as they are.
func agrees(req *limit.Request, others map[string]string) bool {
	variant := withValues(*req, others)
	for name, value := range req.Attributes {
		if variant.Attributes[name] != value {
			return false
		}
	}
	return !req.IP.IsValid() || variant.IP == req.IP
}

// hasValues reports whether req has an address and attributes wherever a counter has them.
func hasValues(req *limit.Request, others map[string]string) bool {
	variant := withValues(*req, others)
	return variant.IP.IsValid() == req.IP.IsValid() && len(variant.Attributes) == len(req.Attributes)
}

// withDeniedValues completes the requests of a client with the account, the address and the attributes by which it was
// last denied, and searches for their counters. A reset must not use the result, because those counters belong to others too.
func (v *View) withDeniedValues(ctx context.Context, set *rules.Set, names []limit.Request, f *findings) []limit.Request {
	if names[0].Key == "" {
		return names
	}
	names = slices.Clone(names)
	var q search.Query
	for _, d := range f.denials {
		c, ok := match.ParseCounter(d.Counter)
		isOver := v.cfg.Now().Sub(time.Unix(0, d.Until)) > denialGrace
		if !ok || c.Client != "" || c.Account == "" && isOver {
			continue
		}
		for i := range names {
			if completeFrom(set, &names[i], &c) {
				q.Add(new(search.QueryFor(c.Values)))
			}
		}
	}
	v.search(ctx, f, &q)
	return names
}

// completeFrom gives req the values of a counter that it lacks, and reports whether it has done so. Of an account's
// counter, it takes only the account, so that the account's counters for other models remain visible.
func completeFrom(set *rules.Set, req *limit.Request, c *match.Counted) bool {
	if c.Account != "" {
		if set.AccountOf(req) != "" {
			return false
		}
		*req = withAttribute(*req, limit.AccountAttribute, c.Account)
		return true
	}
	if !agrees(req, c.Others) {
		return false
	}
	*req = withValues(*req, c.Others)
	return true
}

// requestsOf returns the requests of the customer of req that may lead to a counter.
func (c *foundCounter) requestsOf(req limit.Request) []limit.Request {
	if c.Account != "" {
		req = withAttribute(req, limit.AccountAttribute, c.Account)
	}
	return routeVariants(req, c.Others)
}

// needsValues reports whether only a request with the counter's other values leads to the counter.
func (c *foundCounter) needsValues() bool {
	return len(c.Others) > 0 || c.Client != "" && c.Account != ""
}

// bounded leaves out the counters that are too many to show. Those without usage go first.
func (f *findings) bounded(counters []foundCounter) (kept []foundCounter) {
	variants := 0
	for _, used := range []bool{true, false} {
		for _, c := range counters {
			if c.used != used {
				continue
			}
			if c.needsValues() || c.isInCode() {
				variants++
			}
			switch {
			case variants <= maxShownVariants || !c.needsValues() && !c.isInCode():
				kept = append(kept, c)
			case used:
				f.missed = search.ErrTooMany
			}
		}
	}
	return kept
}

// isIncomplete reports whether counters may be missing.
func (f *findings) isIncomplete() bool { return f != nil && f.missed != nil }

// resetError returns the error of a reset whose search was cut short, or nil.
func (f *findings) resetError() error {
	if !f.isIncomplete() {
		return nil
	}
	return front.NewProblem(http.StatusServiceUnavailable, "",
		"some of the customer's counters may not have been reset; it is safe to retry: "+f.missed.Error())
}

// isInCode reports whether the counter is that of a limit that callers send.
func (c *foundCounter) isInCode() bool { return c.Tier == limit.CallerTier }

// codeLimits returns the limits in code among the counters of the customer of req, with the numbers that last applied.
func (v *View) codeLimits(set *rules.Set, req *limit.Request, counters []foundCounter) (limits []match.Winner) {
	for _, c := range counters {
		if !c.isInCode() || c.IsBackstop() {
			continue
		}
		rule, err := algorithm.NewRule(c.last.Spec)
		if err != nil {
			continue
		}
		rule.Tier = limit.CallerTier
		rule.Name = c.Name
		rule.Shadow = c.Counter.IsDryRun()
		name := c.Counter
		if req.Secret && c.Client == v.cfg.Namer.Name(req) { // the hash does not lead to the raises of the key
			name = name.WithKey(req.Key)
		}
		rule = set.Raises().OfCounter(name, rule)
		limits = append(limits, match.Winner{Rule: withAlias(rule, &c.alias), Counter: c.Counter})
	}
	slices.SortStableFunc(limits, func(a, b match.Winner) int { return cmp.Compare(a.Rule.Name, b.Rule.Name) })
	return limits
}
