package usage_test

import (
	"bytes"
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
	"github.com/ringlimit/ringlimit/internal/usage"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/owner"
)

func TestQuotaEventSaysWhoseItIs(t *testing.T) {
	for _, names := range []rules.Names{rules.PlainNames, rules.BothNames, rules.HashedNames} {
		w := newWorld(t, names, saas)
		w.check(limit.Request{Key: "k1", Secret: true, Cost: 4})
		want := event{Msg: "a quota is nearly used up", Tier: "default", Rule: "daily", Account: "acme", Hidden: "client", Used: 4, Limit: 5}
		if w.namer != nil {
			want.Client = w.namer.Hash("k1")
			want.Hidden = ""
		}
		if got := w.events(); !slices.Equal(got, []event{want}) {
			t.Errorf("%v: got %+v, want %+v", names, got, want)
		}
	}
}

// quotaLines returns the lines that the quota events of the table have in the log.
func (w *world) quotaLines(table usage.QuotaEvents) []string {
	var log bytes.Buffer
	ended, cancel := context.WithCancel(w.t.Context())
	cancel()
	w.LogQuotaEvents(ended, table, lineLogger(&log))
	return takeLines(&log)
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
		"an own rule":          {fmt.Sprintf(ownRule, "client"), "rule=own client=alice"},
		"an own rule by model": {fmt.Sprintf(ownRule, "attribute model"), "rule=own attribute_model=large client=alice"},
		"an unknown plan":      {shared, "counter=c client=alice"},
		"a known plan":         {shared + "clients: {alice: {tier: default, account: acme}}", "counter=c tier=default rule=r client=alice account=acme"},
	} {
		w := newWorld(t, rules.PlainNames, c.file)
		w.changeView(func(cfg *usage.Config) { cfg.Privacy.LogClients = true })
		w.check(limit.Request{Key: "alice", Cost: 10, Attributes: model("large")})
		expect(t, name, w.quotaLines(w.table),
			`msg="a quota is nearly used up" `+c.want+" used=10 limit=10",
			`msg="a quota is used up" `+c.want+" used=10 limit=10")
	}
}

func TestAQuotaEventHidesWhatIsNoHash(t *testing.T) {
	for names, client := range map[rules.Names]string{rules.PlainNames: rules.HashedPrefix + "abc", rules.HashedNames: "alice"} {
		w := newWorld(t, names, threeTiers(", counter: c"))
		w.check(limit.Request{Key: client, Cost: 8})
		w.configure("tiers: {default: [{name: other, unlimited: true}]}") // the rule of the event is gone
		expect(t, client, w.quotaLines(w.table), `msg="a quota is nearly used up" counter=c hidden=client used=8 limit=10`)
	}
}

// eventsFunc is a table whose quota events come from a function.
type eventsFunc func() ([]owner.QuotaEvent, int64)

func (f eventsFunc) QuotaEvents(int64) ([]owner.QuotaEvent, int64) { return f() }

func TestQuotaEventsBeyondTheBoundAreCounted(t *testing.T) {
	w := newWorld(t, rules.PlainNames, dailyLimit)
	w.check(limit.Request{Key: "alice", Cost: 4})
	events, _ := w.table.QuotaEvents(w.now.Add(owner.QuotaEventDelay).UnixNano())
	lines := w.quotaLines(eventsFunc(func() ([]owner.QuotaEvent, int64) { return slices.Repeat(events, 1002), 5 }))
	expect(t, "after 1,000 lines", lines[1000:], `msg="there are too many quota events; some were not logged" events=7`)
}

func TestQuotaEventsAreLoggedEachSecondUnderTheLatestRules(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		w := newWorld(t, rules.PlainNames, dailyLimit)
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
		const line = `msg="a quota is nearly used up" tier=default rule=r account=%s hidden=client used=4 limit=5`
		expect(t, "the log", takeLines(&log), fmt.Sprintf(line, "first"), fmt.Sprintf(line, "second"), fmt.Sprintf(line, "last"))
	})
}
