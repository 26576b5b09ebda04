package node

import (
	"flag"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"net/netip"
	"path"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/hold"
	"github.com/ringlimit/ringlimit/internal/plan"
	"github.com/ringlimit/ringlimit/internal/plan/accesslog"
	"github.com/ringlimit/ringlimit/internal/requests"
	internal "github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/rules/match"
	"github.com/ringlimit/ringlimit/internal/rules/rulestest"
	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
	"github.com/ringlimit/ringlimit/internal/testkit/longtest"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/ringlimittest"
	"github.com/ringlimit/ringlimit/rules"
)

var lawSeeds = flag.Int("law.seeds", 12, "number of rule sets in the laws about entry points, with -long")

// generator makes rules and requests from few values, so that requests share counters and use them up.
type generator struct{ *rand.Rand }

func oneOf[T any](g generator, values ...T) T { return values[g.IntN(len(values))] }

func (g generator) oneIn(n int) bool { return g.IntN(n) == 0 }

// rule draws each field that affects a verdict. Not all results are valid.
func (g generator) rule(name string) rules.Rule {
	r := rules.Rule{
		Name:         name,
		RoutePattern: oneOf(g, "", "", "", "/a", "POST /b/{id}"),
		By:           oneOf(g, nil, nil, []string{"ip"}, []string{"client", "route"}, []string{"attribute org"}, []string{"everyone"}),
		Priority:     oneOf(g, 0, 0, 0, 1),
	}
	if g.oneIn(15) {
		r.Unlimited = true
		return r
	}
	r.Algorithm = oneOf(g, limit.TokenBucket, limit.LeakyBucket, limit.FixedWindow, limit.SlidingWindowLog, limit.SlidingWindowCounter, limit.Concurrency)
	r.Limit = oneOf[int64](g, 0, 2, 3, 5, 7, 11, 13, 17, 23, 29, 31, 37)
	r.DenyMissing = g.oneIn(4)
	r.Shadow = g.oneIn(6)
	if g.oneIn(6) {
		r.Counter = name[len(name)-1:] // the same in other tiers, but not within one
	}
	r.Always = g.oneIn(5)
	r.NoJitter = true // jitter is random by design
	if r.Algorithm == limit.Concurrency {
		return r
	}
	r.Window = oneOf(g, 2*time.Second, 7*time.Second, time.Hour)
	if g.oneIn(8) {
		r.Window = 0
		r.Calendar = oneOf(g, limit.CalendarDay, limit.CalendarMonth)
		r.Timezone = "Asia/Tokyo"
	}
	r.Burst = oneOf[int64](g, 0, 0, 4)
	r.NoDelay = g.oneIn(6)
	r.PerRequest = g.oneIn(5)
	r.Estimate = oneOf[int64](g, 0, 0, 3)
	r.Durability = oneOf(g, limit.DurabilityAuto, limit.DurabilitySync, limit.DurabilityNone)
	if g.oneIn(6) {
		r.Scope = limit.ScopeGlobal
	}
	if r.Algorithm == limit.FixedWindow && g.oneIn(2) {
		r.Starts = limit.StartsFirstRequest
	}
	r.BlockFor = oneOf(g, 0, 0, 0, time.Second, 5*time.Second)
	return r
}

// entryOf returns the tier or client with this name.
func entryOf(name string, list ...rules.Rule) rules.Entry {
	if name == "vip" {
		return rules.Client(name, "", list...)
	}
	return rules.Tier(name, list...)
}

// validRules returns from one to four valid rules.
func (g generator) validRules(prefix string) []rules.Rule {
	var valid []rules.Rule
	for want := 1 + g.IntN(4); len(valid) < want; {
		r := g.rule(fmt.Sprint(prefix, len(valid)))
		if _, err := rules.New(entryOf(prefix, r)); err == nil {
			valid = append(valid, r)
		}
	}
	return valid
}

// listEntries returns at most one entry. It matches few requests, and may end during a run.
func (g generator) listEntries() []rules.ListEntry {
	if g.oneIn(2) {
		return nil
	}
	e := oneOf(g, rules.ListEntry{Client: "b"}, rules.ListEntry{IP: "2001:db8::/32", Client: "a"}, rules.ListEntry{IP: "192.0.2.1", Route: "/a"})
	e.Until = oneOf(g, time.Time{}, time.Now().Add(9*time.Second))
	return []rules.ListEntry{e}
}

func (g generator) rules() *internal.Set {
	defaults, gold := g.validRules("default"), g.validRules("gold")
	overridden := rules.Client("b", "").WithBillingDay(1 + g.IntN(algorithm.MaxBillingDay))
	for _, r := range slices.Concat(defaults, gold) {
		if !r.Unlimited && (r.By == nil || slices.Contains(r.By, "client")) && g.oneIn(2) {
			overridden = overridden.WithOverride(r.Name, rules.Override{Limit: 1 + g.Int64N(40)})
		}
	}
	return rulestest.MustNew(
		rules.Blocked(g.listEntries()...),
		rules.Exempt(g.listEntries()...),
		rules.Tier("default", defaults...),
		rules.Tier("gold", gold...),
		rules.Client("vip", "gold", g.validRules("vip")...),
		overridden)
}

// loggedRequest returns a request with only the fields that an access log has.
func (g generator) loggedRequest() limit.Request {
	req := limit.Request{
		Key:   oneOf(g, "a", "a", "b", "vip"),
		Route: oneOf(g, "GET /", "GET /a", "POST /b/7"),
		Tier:  oneOf(g, "", "", "gold"),
		Cost:  oneOf[int64](g, 0, 0, 0, 1, 2, 6),
		IP:    netip.MustParseAddr(oneOf(g, "192.0.2.1", "192.0.2.1", "2001:db8:0:1::")), // a network; see limit.Request
	}
	if !g.oneIn(4) {
		req.Attributes = map[string]string{"org": oneOf(g, "x", "y")}
	}
	return req
}

func (g generator) request(what verb) limit.Request {
	req := g.loggedRequest()
	req.Claimed = g.oneIn(5)
	req.Secret = g.oneIn(5)
	req.Peek = what != refundVerb && g.oneIn(8)
	if what == reserveVerb && req.Cost == 0 {
		req.Estimate = oneOf[int64](g, 0, 2)
	}
	if g.oneIn(5) {
		req.Limit = g.callerLimit()
	}
	switch g.IntN(30) {
	case 0:
		req.Key = ""
	case 1:
		req.Cost = -1
	case 2:
		req.Tier = "unknown"
	case 3, 4:
		req.IP = netip.Addr{}
	case 5, 6:
		req.Key = strings.Repeat(req.Key, limit.MaxKeyBytes+1)
	}
	return req
}

// callerLimit returns a valid limit.
func (g generator) callerLimit() *limit.CallerLimit {
	for {
		r := g.rule("own")
		l := limit.CallerLimit{
			Name: r.Name, Algorithm: r.Algorithm, Limit: r.Limit, Window: r.Window, Calendar: r.Calendar, Timezone: r.Timezone,
			Starts: oneOf(g, limit.StartsClock, limit.StartsFirstRequest), Burst: r.Burst, Estimate: r.Estimate, Durability: r.Durability,
			Shadow: g.oneIn(3),
		}
		if g.oneIn(5) {
			l.Algorithm = 0
		}
		if _, err := match.CompileCallerLimit(l); err == nil {
			return &l
		}
	}
}

// forEachSeed runs a law in a bubble for each seed.
func forEachSeed(t *testing.T, seeds int, law func(*testing.T, generator)) {
	for seed := range uint64(seeds) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			t.Parallel()
			bubble.Test(t, func(t *testing.T) { law(t, generator{rand.New(rand.NewPCG(seed, 0))}) })
		})
	}
}

// entryPoints puts each API in front of a node of its own.
func entryPoints(t *testing.T, set *internal.Set, names internal.Names) (map[string]entryPoint, []*Node) {
	var nodes []*Node
	var stopServers []func()
	t.Cleanup(func() {
		for _, stopServer := range stopServers {
			stopServer()
		}
		stop(t, nodes...)
	})
	alone := func() (*Node, *memory) {
		m := newMemory()
		cfg := m.config(t, 0, set)
		cfg.Names = names
		n := start(t, cfg)
		nodes = append(nodes, n)
		return n, m
	}
	all := map[string]entryPoint{}
	for name, checkOf := range map[string]func(*Node) checkFunc{
		"Check":          func(n *Node) checkFunc { return n.Check },
		"CheckAll":       checkAllOf,
		"CheckExplained": checkExplainedOf,
	} {
		n, _ := alone()
		all[name] = viaGo(t, n, checkOf(n))
	}
	for suffix, batch := range map[string]bool{"": false, " batch": true} {
		n, _ := alone()
		all["HTTP"+suffix] = viaHTTP(t, n, batch)

		n, m := alone()
		_, conn, stopServer := serveGRPC(t, m, n)
		stopServers = append(stopServers, stopServer)
		all["gRPC"+suffix] = viaGRPC(t, n, conn, batch)

		n, m = alone()
		c, _, stopServer := serveGRPC(t, m, n)
		stopServers = append(stopServers, stopServer)
		check := c.Check
		if batch {
			check = clientBatch{c}.Check
		}
		all["client"+suffix] = viaGo(t, c, check)
	}
	return all, nodes
}

// lapseHolds does now what a node does every hold.TendEvery. Otherwise a hold would lapse up to that much
// later at one node than at another.
func lapseHolds(nodes ...*Node) {
	for _, n := range nodes {
		n.holds.Owner.Tend(n.clock.Now())
	}
}

// The same requests at the same times get the same verdicts from every API.
func TestLawEntryPointsAgree(t *testing.T) {
	t.Parallel()
	forEachSeed(t, longtest.Size(2, *lawSeeds), func(t *testing.T, g generator) {
		set := g.rules()
		naming := oneOf(g, internal.PlainNames, internal.PlainNames, internal.HashedNames, internal.BothNames)
		entries, nodes := entryPoints(t, set, naming)
		limiter := ringlimittest.New(rulestest.Public(set))
		if naming == internal.PlainNames { // it hashes no names
			entries["ringlimittest"] = viaGo(t, limiter, limiter.Check)
		}
		names := slices.Sorted(maps.Keys(entries))
		var running [][]apiResult // the results to each request that may hold something
		for step := range 150 {
			time.Sleep(oneOf[time.Duration](g, 0, 0, 0, 10, 10, 170, 600) * time.Millisecond)
			synctest.Wait()
			lapseHolds(nodes...)
			limiter.Advance(time.Since(limiter.Now()))
			if len(running) > 0 && g.oneIn(4) {
				cost := g.Int64N(5)
				for _, r := range running[0] {
					if r.settle != nil {
						r.settle(cost)
					}
				}
				running = running[1:]
				continue
			}
			what := oneOf(g, checkVerb, checkVerb, checkVerb, holdingVerb, holdingVerb, reserveVerb, refundVerb)
			req := g.request(what)
			var results []apiResult
			for _, name := range names {
				results = append(results, entries[name](what, req))
				if got, want := results[len(results)-1].String(), results[0].String(); got != want {
					t.Fatalf("step %d, verb %d, %+v\n%s: %s\n%s: %s\nrules: %s", step, what, req, name, got, names[0], want, set.LimitsJSON())
				}
			}
			if results[0].Allowed && (what == holdingVerb || what == reserveVerb) {
				running = append(running, results)
			}
		}
	})
}

// ringlimit plan refuses the same lines of a log as a node does, by the same rules. The node is asked as by
// the middleware. A request's cost is known beforehand, unless a rule has an estimate.
func TestLawPlanAgreesWithANode(t *testing.T) {
	t.Parallel()
	planSeeds := longtest.Size(3, *lawSeeds)
	if raceDetector { // the long step runs without the detector
		planSeeds = *lawSeeds
	}
	forEachSeed(t, planSeeds, func(t *testing.T, g generator) {
		set := g.rules()
		estimates := slices.ContainsFunc(slices.Collect(set.Rules()), func(r *algorithm.Rule) bool { return r.Estimate > 0 })
		claimed := g.oneIn(3)
		n := start(t, newMemory().config(t, 0, set))
		defer stop(t, n)
		var log strings.Builder
		refusals := map[string]int64{}
		for line := range 40 {
			time.Sleep(oneOf[time.Duration](g, 1, 1, 3, 9) * hold.TendEvery)
			synctest.Wait()
			lapseHolds(n)
			req := g.loggedRequest()
			if line == 0 { // plan refuses a log in which no line has these fields
				req.Tier = "gold"
				req.Attributes = map[string]string{"org": "x"}
			}
			req.Claimed = claimed
			req.Holds = new(limit.Holds)
			if estimates {
				req.Cost = 0
			}
			took := oneOf[time.Duration](g, 1, 4, 19) * hold.TendEvery
			fmt.Fprintf(&log, "%d|%d|%s|%s|%s|%s|%s|%d\n", time.Now().UnixMicro(), took.Microseconds(), req.IP, req.Key, req.Route, req.Tier, req.Attributes["org"], requests.Units(&req))
			v := check(t, n, req)
			time.AfterFunc(took, func() {
				lapseHolds(n)
				req.Holds.Hold().Settle(requests.Units(&req))
			})

			got := replayLog(t, log.String(), plan.Question{Rules: set, MadeUpKeys: claimed, Clients: []string{req.Key}})
			if !v.Allowed {
				refusals[req.Key]++
			}
			if got.Refused != refusals[req.Key] || !v.Allowed && path.Base(got.Rule) != v.Rule.Name {
				t.Fatalf("plan: %+v\nnode: %d refusals, the last verdict is %s\nlog:\n%srules: %s", got, refusals[req.Key], resultOf(t, v, nil), &log, set.LimitsJSON())
			}
		}
		time.Sleep(2 * time.Second) // until all requests have ended
	})
}

// replayLog returns what plan says about the client that q names.
func replayLog(t *testing.T, log string, q plan.Question) *plan.Client {
	file := accesslog.File{Name: "log", Open: func() (io.ReadCloser, error) { return io.NopCloser(strings.NewReader(log)), nil }}
	options := accesslog.Options{
		Pattern: "$start_time|$duration_us|$remote_addr|$key|$request|$tier|$org|$cost",
		Client:  "key", Cost: "cost", Tier: "tier", Attributes: []accesslog.Attribute{{Name: "org", Field: "org"}},
	}
	traffic, err := plan.Load(t.Context(), []accesslog.File{file}, options, func(string, int64, int64) {})
	if err != nil {
		t.Fatal(err)
	}
	defer traffic.Close()
	result, err := traffic.Replay(t.Context(), q)
	if err != nil {
		t.Fatal(err)
	}
	return result.Named[0]
}
