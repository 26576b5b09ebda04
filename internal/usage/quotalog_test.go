package usage_test

import (
	"bytes"
	"context"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/customer/keyname"
	"github.com/ringlimit/ringlimit/internal/engine"
	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
	"github.com/ringlimit/ringlimit/internal/usage"
	"github.com/ringlimit/ringlimit/internal/usage/search"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/owner"
)

// newQuotaWorld returns a world that remembers what stores send.
func newQuotaWorld(t *testing.T, names rules.Names, file string) *world {
	w := newWorld(t, names, file)
	aliases := new(search.Aliases)
	w.engine = engine.New(engine.Config{
		Rules: w, Counters: w, Now: func() int64 { return w.now.UnixNano() }, Aliases: aliases,
		Namer: w.namer, NamerReady: w.cfg.NamerReady, Privacy: w.cfg.Privacy,
	})
	w.cfg = usage.Config{ViewConfig: w.engine.ViewConfig()}
	w.changeView(func(cfg *usage.Config) {
		cfg.KeysAreCredentials = func() bool { return false } // other nodes have received the requests
		cfg.Search = func(_ context.Context, q *search.Query) (search.Result, error) {
			return search.Result{Aliases: aliases.Of(w.now.UnixNano(), q)}, nil
		}
	})
	return w
}

// quotaLines returns the lines that the quota events of the table have in the log.
func (w *world) quotaLines(table usage.QuotaEvents) []string {
	var log bytes.Buffer
	ended, cancel := context.WithCancel(w.t.Context())
	cancel()
	w.LogQuotaEvents(ended, table, lineLogger(&log))
	return takeLines(&log)
}

// expectBothEvents expects the warning and the event for a quota that is used up.
func expectBothEvents(t *testing.T, w *world, name, whose string, maxUnits int) {
	t.Helper()
	line := fmt.Sprintf("%s used=%d limit=%d", whose, maxUnits, maxUnits)
	expect(t, name, w.quotaLines(w.table), `msg="a quota is nearly used up" `+line, `msg="a quota is used up" `+line)
}

func TestAQuotaEventNamesItsCustomerButNoCredential(t *testing.T) {
	const apiKey = "sk_live_0123456789abcdef"
	for _, names := range []rules.Names{rules.PlainNames, rules.BothNames, rules.HashedNames} {
		w := newQuotaWorld(t, names, threeTiers("")+"clients: {"+apiKey+": {account: acme}}")
		name := keyname.Hide(apiKey)
		if w.namer != nil {
			name = w.namer.Hash(apiKey)
		}
		w.check(limit.Request{Key: apiKey, Secret: true, Cost: 10})
		expectBothEvents(t, w, fmt.Sprint(names), "tier=default rule=r client="+name+" account=acme", 10)
	}

	w := newQuotaWorld(t, rules.PlainNames, threeTiers(""))
	w.check(limit.Request{Key: apiKey})
	w.check(limit.Request{Key: apiKey, Secret: true, Cost: 9})
	expectBothEvents(t, w, "a key that is marked late", "tier=default rule=r client="+keyname.Hide(apiKey), 10)
}

func TestFieldsOfAQuotaEvent(t *testing.T) {
	const ownRule = "tiers: {default: [{name: r, unlimited: true}]}\n" +
		"clients: {alice: {rules: [{name: own, by: [%s], algorithm: fixed_window, limit: 10, window: day}]}}"
	shared := threeTiers(", counter: c")
	for name, c := range map[string]struct{ file, want string }{
		"a key":    {threeTiers(""), "tier=default rule=r client=alice"},
		"everyone": {threeTiers(", by: [everyone]"), "tier=default rule=r"},
		"an account": {
			threeTiers(", by: [account, attribute model]") + "clients: {alice: {account: acme}}",
			"tier=default rule=r account=acme attribute_model=large",
		},
		"an address":           {threeTiers(", by: [ip]"), "tier=default rule=r ip=192.0.2.1"},
		"a route":              {threeTiers(", by: [client, route]"), "tier=default rule=r client=alice hidden=route"},
		"a secret attribute":   {threeTiers(", by: [attribute api_key]"), "tier=default rule=r attribute_api_key=" + keyname.Hide("sk_1")},
		"an own rule":          {fmt.Sprintf(ownRule, "client"), "rule=own client=alice"},
		"an own rule by model": {fmt.Sprintf(ownRule, "attribute model"), "rule=own client=alice attribute_model=large"},
		"a shared counter":     {shared, "counter=c tier=default rule=r client=alice"},
		"two equal plans":      {strings.Replace(shared, "limit: 20", "limit: 10", 1), "counter=c rule=r client=alice"},
		"a known plan": {
			strings.Replace(shared, "limit: 20", "limit: 10", 1) + "clients: {alice: {tier: gold, account: acme}}",
			"counter=c tier=gold rule=r client=alice account=acme",
		},
	} {
		w := newQuotaWorld(t, rules.PlainNames, c.file)
		w.check(limit.Request{
			Key: "alice", Cost: 10, IP: netip.MustParseAddr("192.0.2.1"), Route: "GET /reset/token",
			Attributes: map[string]string{"model": "large", "api_key": "sk_1"},
		})
		expectBothEvents(t, w, name, c.want, 10)
	}
}

func TestQuotaEventsFollowAChangeOfPlan(t *testing.T) {
	file := threeTiers(", counter: r")
	w := newQuotaWorld(t, rules.PlainNames, file)
	w.check(limit.Request{Key: "alice", Cost: 10})
	expectBothEvents(t, w, "the first plan", "tier=default rule=r client=alice", 10)
	w.check(limit.Request{Key: "alice", Tier: "gold", Cost: 10})
	expectBothEvents(t, w, "a larger plan", "tier=gold rule=r client=alice", 20)

	w.configure(file + "clients: {alice: {overrides: {r: {limit: 25}}, tier: pro}}")
	w.check(limit.Request{Key: "alice", Cost: 5})
	expect(t, "an override", w.quotaLines(w.table), `msg="a quota is used up" tier=pro rule=r client=alice used=25 limit=25`)

	w.check(limit.Request{Key: "bob", Tier: "pro", Cost: 20})
	w.check(limit.Request{Key: "bob", Tier: "gold"})
	w.check(limit.Request{Key: "bob", Tier: "gold"})
	expectBothEvents(t, w, "a smaller plan", "tier=gold rule=r client=bob", 20)
}

func TestALimitWithAFormerNameHasEachQuotaEventOnce(t *testing.T) {
	w := newQuotaWorld(t, rules.PlainNames, threeTiers(""))
	w.check(limit.Request{Key: "alice", Tier: "gold", Cost: 2})
	w.configure(threeTiers(", counter: r"))
	for _, key := range []string{"alice", "bob"} {
		var lines []string
		for w.check(limit.Request{Key: key, Tier: "gold"}).Allowed {
			lines = append(lines, w.quotaLines(w.table)...)
		}
		expect(t, key, lines,
			`msg="a quota is nearly used up" tier=gold rule=r client=`+key+" used=16 limit=20",
			`msg="a quota is used up" tier=gold rule=r client=`+key+" used=20 limit=20")
	}
}

func TestQuotaEventsOfLimitsInCode(t *testing.T) {
	const day = 24 * time.Hour
	hidden := " client=" + keyname.Hide("alice")
	for _, c := range []struct {
		limit limit.CallerLimit
		cost  int64
		want  string
	}{
		{limit.CallerLimit{Name: "shop:daily", Algorithm: limit.FixedWindow, Limit: 5, Window: day}, 1, "rule=shop:daily" + hidden},
		{limit.CallerLimit{
			Name: "shop:express-rate-limit-86400000ms", Label: "shop:api", Algorithm: limit.FixedWindow, Starts: limit.StartsFirstRequest,
			Limit: limit.MaxLimit, NominalLimit: 5, Window: day,
		}, 1, "rule=shop:api" + hidden},
		{limit.CallerLimit{
			Name: "limits-5-per-86400s", Label: "5/day", Algorithm: limit.SlidingWindowCounter, Limit: 5_999_999, Window: day,
		}, 1_000_000, "rule=5/day" + hidden},
		{limit.CallerLimit{Name: "nestjs-throttler-block", Label: "api block", Algorithm: limit.FixedWindow, Limit: 1, Window: day}, 1, ""},
		{limit.CallerLimit{Name: "trial", Algorithm: limit.FixedWindow, Limit: 5, Window: day, Shadow: true}, 1, ""},
	} {
		w := newQuotaWorld(t, rules.PlainNames, dailyLimit)
		req := limit.Request{Key: "alice", Secret: true, Cost: c.cost, Limit: &c.limit}
		if c.limit.Label != "" {
			req.Key = "prefix:alice"
			req.Client = "alice"
		}
		for range 7 {
			w.check(req)
		}
		want := []string{`msg="a quota is nearly used up" ` + c.want + " used=4 limit=5", `msg="a quota is used up" ` + c.want + " used=5 limit=5"}
		if c.want == "" {
			want = nil
		}
		expect(t, c.limit.Name, w.quotaLines(w.table), want...)
	}
}

func TestDryRunsHaveNoQuotaEvents(t *testing.T) {
	const trial = "{name: trial, algorithm: fixed_window, limit: 5, window: day, shadow: true}"
	for _, file := range []string{"tiers: {default: [" + trial + "]}", threeTiers("") + "clients: {alice: {rules: [" + trial + "]}}"} {
		w := newQuotaWorld(t, rules.PlainNames, file)
		w.check(limit.Request{Key: "alice", Cost: 5})
		expect(t, file, w.quotaLines(w.table))
	}
}

func TestAQuotaEventOutlastsItsRule(t *testing.T) {
	w := newQuotaWorld(t, rules.PlainNames, threeTiers(", counter: c"))
	w.check(limit.Request{Key: "alice", Cost: 10})
	w.configure("tiers: {default: [{name: other, unlimited: true}]}")
	expectBothEvents(t, w, "the log", "counter=c client=alice", 10)
}

// eventsFunc is a table whose quota events come from a function.
type eventsFunc func() ([]owner.QuotaEvent, int64)

func (f eventsFunc) QuotaEvents(int64) ([]owner.QuotaEvent, int64) { return f() }

func TestQuotaEventsBeyondTheBoundAreCounted(t *testing.T) {
	w := newQuotaWorld(t, rules.PlainNames, dailyLimit)
	w.check(limit.Request{Key: "alice", Cost: 4})
	events, _ := w.table.QuotaEvents(w.now.Add(owner.QuotaEventDelay).UnixNano())
	lines := w.quotaLines(eventsFunc(func() ([]owner.QuotaEvent, int64) { return slices.Repeat(events, 1002), 5 }))
	expect(t, "after 1,000 lines", lines[1000:], `msg="there are too many quota events; some were not logged" events=7`)
}

func TestQuotaEventsAreLoggedEachSecondUnderTheLatestRules(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		w := newQuotaWorld(t, rules.PlainNames, dailyLimit)
		w.check(limit.Request{Key: "alice", Cost: 4})
		events, _ := w.table.QuotaEvents(w.now.Add(owner.QuotaEventDelay).UnixNano())
		accounts := []string{"first", "second", "last"}
		table := eventsFunc(func() ([]owner.QuotaEvent, int64) {
			w.configure(dailyLimit + "clients: {alice: {account: " + accounts[0] + "}}")
			accounts = accounts[1:]
			return events, 0
		})
		var log bytes.Buffer
		ctx, cancel := context.WithTimeout(t.Context(), 2500*time.Millisecond)
		defer cancel()
		w.LogQuotaEvents(ctx, table, lineLogger(&log))
		const line = `msg="a quota is nearly used up" tier=default rule=r client=alice account=%s used=4 limit=5`
		expect(t, "the log", takeLines(&log), fmt.Sprintf(line, "first"), fmt.Sprintf(line, "second"), fmt.Sprintf(line, "last"))
	})
}
