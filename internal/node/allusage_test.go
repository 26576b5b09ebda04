package node

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/customer/keyname"
	"github.com/ringlimit/ringlimit/internal/envoy/descriptor"
	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/rulestore/live"
	"github.com/ringlimit/ringlimit/internal/status"
	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
	"github.com/ringlimit/ringlimit/internal/testkit/longtest"
	"github.com/ringlimit/ringlimit/limit"
)

func allUsage(t *testing.T, n *Node, filter status.CounterFilter) (all []status.Counter) {
	t.Helper()
	err := n.ListUsage(t.Context(), n.ListCounters, filter, func(counters []status.Counter, _ float64) error {
		all = append(all, counters...)
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return all
}

// expectRows compares the listing with rows like "default/daily alice 3/10 open".
func expectRows(t *testing.T, n *Node, filter status.CounterFilter, want ...string) {
	t.Helper()
	var got []string
	for _, c := range allUsage(t, n, filter) {
		got = append(got, fmt.Sprintf("%s/%s %s %d/%d %s", c.Tier, c.Rule, c.Client+c.Account+c.By["ip"], c.Used, c.Limit, c.State))
	}
	slices.Sort(got)
	slices.Sort(want)
	if !slices.Equal(got, want) {
		t.Errorf("with %+v, the rows are\n%s\nwant\n%s", filter, strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
}

// expectAgreement checks that the rows of a request's client and account are exactly the used limits of its Usage.
func expectAgreement(t *testing.T, n *Node, req limit.Request) {
	t.Helper()
	usage, err := n.Usage(t.Context(), req)
	if err != nil {
		t.Fatal(err)
	}
	const form = "%s: %d of %d, %d left, %d held, resets %v, blocked until %v"
	var want, got []string
	for _, l := range slices.Concat(usage.Limits, usage.OtherTiers) {
		isOtherReading := usage.PlanUnknown && l.Tier != "" // of a shared counter, which is listed once
		if !isOtherReading && (l.Used > 0 || !l.BlockedUntil.IsZero()) {
			want = append(want, fmt.Sprintf(form, l.Rule, l.Used, l.Limit, l.Remaining, l.InUse, l.ResetAt, l.BlockedUntil))
		}
	}
	account := n.Rules().AccountOf(&req)
	for _, c := range allUsage(t, n, status.CounterFilter{}) {
		isClient := c.Client == n.namer.Name(&req) || n.namer == nil && c.Client == keyname.Hide(req.Key)
		if isClient || account != "" && c.Account == account {
			used := min(c.Used, c.Limit) // a usage report stops at the limit
			got = append(got, fmt.Sprintf(form, c.Rule, used, c.Limit, c.Remaining, c.InUse, c.ResetAt, c.BlockedUntil))
		}
	}
	slices.Sort(got)
	slices.Sort(want)
	if len(want) == 0 || !slices.Equal(got, want) {
		t.Errorf("%s is listed with\n%s\nbut its usage is\n%s", req.Key, strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
}

const everyKindOfRule = `
tiers:
  default:
    - {name: monthly, algorithm: fixed_window, limit: 100, window: month, counter: quota}
    - {name: bucket, algorithm: token_bucket, limit: 10, window: 1h, burst: 20}
    - {name: log, algorithm: sliding_window_log, limit: 30, window: 1h}
    - {name: sliding, algorithm: sliding_window_counter, limit: 30, window: 1h}
    - {name: team, by: [account], algorithm: fixed_window, limit: 500, window: month}
  pro:
    - {name: monthly, algorithm: fixed_window, limit: 1000, window: month, counter: quota}
  slots:
    - {name: running, algorithm: concurrency, limit: 3}
    - {name: tokens, algorithm: fixed_window, limit: 900, window: day, estimate: 100}
  strict:
    - {name: login, algorithm: sliding_window_log, limit: 3, window: 1m, block_for: 1h}
accounts:
  acme: {billing_day: 9, overrides: {team: {limit: 700, until: 2000-01-01T00:01:40Z}}}
clients:
  paying: {tier: pro, billing_day: 17}
  special: {overrides: {log: {limit: 50}}}
  own: {rules: [{name: mine, algorithm: fixed_window, limit: 7, window: day}]}
  member: {account: acme}
  holder: {tier: slots}
  guesser: {tier: strict}
`

func TestAllUsageAgreesWithUsage(t *testing.T) {
	longtest.Skip(t)
	t.Parallel()
	for _, names := range []rules.Names{rules.PlainNames, rules.HashedNames} {
		bubble.Test(t, func(t *testing.T) {
			m, set := newMemory(), parseRules(t, everyKindOfRule)
			var nodes []*Node
			for i := range 2 {
				cfg := m.config(t, i, set)
				cfg.Names = names
				nodes = append(nodes, start(t, cfg))
			}
			settle(t, nodes...)
			defer stop(t, nodes...)
			requests := []limit.Request{{Key: "caller", Limit: &limit.CallerLimit{Name: "own", Algorithm: limit.FixedWindow, Limit: 9, Window: time.Hour}}}
			for _, key := range []string{"plain", "paying", "special", "own", "member", "guesser", "holder"} {
				requests = append(requests, limit.Request{Key: key, Secret: true})
			}
			for _, req := range requests[:len(requests)-1] {
				for range 4 {
					check(t, nodes[0], req)
				}
			}
			held, _ := reserve(t, nodes[1], requests[len(requests)-1])
			defer held.Settle(0)
			expectAll := func() {
				t.Helper()
				for i, req := range requests {
					expectAgreement(t, nodes[i%2], req)
				}
			}
			expectAll()

			// No request follows these changes, so the owners still have the earlier limits.
			for key, body := range map[string]string{"plain": `{"tier":"pro"}`, "special": `{"billing_day":5,"overrides":{"log":{"limit":2}}}`} {
				if _, err := nodes[0].PutClient(key, []byte(body), live.Precondition{}); err != nil {
					t.Fatal(err)
				}
			}
			time.Sleep(61 * time.Second) // the counter of login expires, and its block remains
			requests = slices.DeleteFunc(requests, func(req limit.Request) bool { return req.Key == "plain" })
			expectAll()
			shown := keyname.Hide
			if names == rules.HashedNames {
				shown = nodes[0].namer.Hash
			}
			expectRows(t, nodes[1], status.CounterFilter{Tier: "pro"},
				"pro/monthly "+shown("plain")+" 4/1000 open",
				"pro/monthly "+shown("paying")+" 4/1000 open")
			expectRows(t, nodes[1], status.CounterFilter{Rule: "team"}, "default/team acme 4/700 open")
			expectRows(t, nodes[1], status.CounterFilter{Rule: "log", Above: 1},
				"default/log "+shown("special")+" 4/2 used_up")

			if _, err := nodes[0].PutClient("heavy", []byte(`{"account":"acme","rules":[{"name":"free","unlimited":true}]}`), live.Precondition{}); err != nil {
				t.Fatal(err)
			}
			check(t, nodes[0], limit.Request{Key: "heavy", Cost: 596})
			time.Sleep(40 * time.Second) // the override ends
			expectRows(t, nodes[1], status.CounterFilter{Rule: "team"}, "default/team acme 600/500 used_up")
		})
	}
}

const filteredRules = `
tiers:
  default:
    - {name: daily, algorithm: fixed_window, limit: 10, window: day}
  login:
    - {name: tries, by: [ip], algorithm: fixed_window, limit: 1, window: day, block_for: 1h}
    - {name: trial, algorithm: fixed_window, limit: 1, window: day, shadow: true}
  teams:
    - {name: team, by: [account], algorithm: fixed_window, limit: 10, window: day}
    - {name: free, unlimited: true}
accounts:
  acme: {tier: teams, overrides: {team: {limit: 20, until: 2000-01-01T00:00:30Z}}}
`

func TestAllUsageFilters(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		n := cluster(t, newMemory(), 1, parseRules(t, filteredRules))[0]
		defer stop(t, n)
		for key, cost := range map[string]int64{"low": 7, "near": 8, "full": 10, "banned": 1} {
			check(t, n, limit.Request{Key: key, Cost: cost})
		}
		for range 2 {
			check(t, n, limit.Request{Key: "guesser", Tier: "login", IP: netip.MustParseAddr("192.0.2.1")})
		}
		check(t, n, limit.Request{Key: "member", Attributes: map[string]string{"account": "acme"}})
		expectRows(t, n, status.CounterFilter{Tier: "teams"}, "teams/team acme 1/20 open")
		for _, name := range []string{"client=banned", "account=acme"} {
			if _, err := n.PutListEntry(rules.EntityName{Kind: rules.BlockedEntity, Name: name}, []byte(`{}`), live.Precondition{}); err != nil {
				t.Fatal(err)
			}
		}
		time.Sleep(time.Minute) // the override ends
		expectRows(t, n, status.CounterFilter{Rule: "daily", Above: 0.8}, "default/daily near 8/10 open", "default/daily full 10/10 used_up")
		expectRows(t, n, status.CounterFilter{Tier: "login"}, "login/tries 192.0.2.1 1/1 blocked", "login/trial guesser 1/1 used_up")
		expectRows(t, n, status.CounterFilter{Blocked: true},
			"default/daily full 10/10 used_up", "default/daily banned 1/10 blocked", "login/tries 192.0.2.1 1/1 blocked", "teams/team acme 1/10 blocked")
		err := n.ListUsage(t.Context(), n.ListCounters, status.CounterFilter{Tier: "gold"}, nil)
		expectListingError(t, err, `"gold" is unknown`)
	})
}

func TestAllUsageShowsNoSecretKeyUnderBothNames(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		cfg := newMemory().config(t, 0, parseRules(t, monthlyRules))
		cfg.Names = rules.BothNames
		n := start(t, cfg)
		defer stop(t, n)
		check(t, n, limit.Request{Key: "secret", Secret: true})
		if _, err := n.PutListEntry(rules.EntityName{Kind: rules.BlockedEntity, Name: "client=secret"}, []byte(`{}`), live.Precondition{}); err != nil {
			t.Fatal(err)
		}
		row := "default/monthly " + n.namer.Hash("secret") + " 1/3 blocked"
		expectRows(t, n, status.CounterFilter{}, row)
	})
}

func TestAllUsageOfEnvoy(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		n := cluster(t, newMemory(), 1, parseRules(t, `
domain: web
descriptors:
  - {key: a, rate_limit: {unit: day, requests_per_unit: 20, overdraft: always}}
  - {key: b, rate_limit: {unit: hour, requests_per_unit: 5, overdraft: always}}
  - {key: c, rate_limit: {unit: hour, requests_per_unit: 5}}
`))[0]
		defer stop(t, n)
		for pair, hits := range map[descriptor.Pair]uint64{{Key: "a", Value: "1"}: 3, {Key: "a", Value: "2"}: 25, {Key: "b", Value: "1"}: 7, {Key: "c", Value: "1"}: 2} {
			req := &descriptor.Request{Domain: "web", Descriptors: []descriptor.Descriptor{{Pairs: []descriptor.Pair{pair}, Hits: hits}}}
			if _, err := n.CheckDescriptors(t.Context(), req); err != nil {
				t.Fatal(err)
			}
		}
		var got []string
		for _, c := range allUsage(t, n, status.CounterFilter{Tier: status.EnvoyTier}) {
			got = append(got, fmt.Sprintf("%q %d/%d %s", c.Rule, c.Used, c.Limit, c.State))
		}
		slices.Sort(got)
		if want := []string{`"" 2/5 open`, `"" 7/7 used_up`, `"web/a" 20/20 used_up`, `"web/a" 3/20 open`}; !slices.Equal(got, want) {
			t.Errorf("the rows are %q, want %q", got, want)
		}
	})
}

func TestAllUsageCountsLentUnits(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		m := newMemory()
		nodes := []*Node{borrowing(t, m, 0), borrowing(t, m, 1)}
		settle(t, nodes...)
		defer stop(t, nodes...)
		var checks tally
		req := limit.Request{Key: "busy"}
		checks.ask(t, nodes, req, 400)
		if checks.leased == 0 {
			t.Fatal("nothing was lent")
		}
		expectAgreement(t, nodes[0], req)
		expectAgreement(t, nodes[1], req)
	})
}

func TestAllUsageOfGlobalLimits(t *testing.T) {
	longtest.Skip(t)
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		p := newPlanet(t)
		here, there := p.start(0, p.rules(2)), p.start(1, p.rules(2))
		defer stop(t, slices.Concat(here, there)...)
		req := limit.Request{Key: "traveler", Cost: globalLimit / 5}
		for range 2 { // enough to borrow
			check(t, here[0], req)
		}
		time.Sleep(100 * time.Millisecond)
		for _, n := range slices.Concat(here, there) {
			expectAgreement(t, n, req)
		}
		if rows := allUsage(t, here[0], status.CounterFilter{}); len(rows) != 1 || *rows[0].RegionShare != globalLimit/2 {
			t.Errorf("the rows are %+v", rows)
		}
	})
}
