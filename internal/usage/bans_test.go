package usage_test

import (
	"net/netip"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/bans/lists"
	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/status"
	"github.com/ringlimit/ringlimit/internal/usage"
	"github.com/ringlimit/ringlimit/limit"
)

const dailyLimit = "tiers: {default: [{name: r, algorithm: fixed_window, limit: 5, window: day}]}\n"

func TestEachSourceOfABanIsAReason(t *testing.T) {
	w := newWorld(t, rules.PlainNames, dailyLimit+"blocked: [{client: alice, reason: spam, until: 2027-02-01}]")
	found := w.find(key("alice"), limit.Request{})
	expect(t, "without sources", reasonTexts(&found), `There is a ban on the key "alice" until 2027-02-01T00:00:00Z. The reason is "spam".`)

	w.changeView(func(cfg *usage.Config) {
		cfg.Bans = func(rules.EntityName) []lists.Ban {
			return []lists.Ban{{Source: lists.ListBan, Reason: "drop"}, {Source: lists.RuleFileBan}, {Source: lists.ManualBan, Reason: "fraud"}}
		}
	})
	found = w.find(key("alice"), limit.Request{})
	expect(t, "with sources", reasonTexts(&found),
		`The published list "drop" bans the key "alice".`,
		`The rule file bans the key "alice".`,
		`There is a ban on the key "alice". The reason is "fraud".`)
	if len(found.Blocks) != 1 || found.Blocks[0].Source != string(lists.ManualBan) {
		t.Errorf("the blocks are %+v", found.Blocks)
	}
}

func TestABanWinsOverAnExemption(t *testing.T) {
	w := newWorld(t, rules.PlainNames, dailyLimit+`
blocked: [{client: alice, route: GET /a, until: 2027-02-01}]
exempt: [{client: alice}, {client: bob, route: GET /a}]`)
	end := time.Date(2027, 2, 1, 0, 0, 0, 0, time.UTC)
	if r := w.report(limit.Request{Key: "alice", Route: "GET /a"}); r.Exempt || !r.Blocked || !r.BlockedUntil.Equal(end) {
		t.Errorf("on the banned route: %+v", r)
	}
	if r := w.report(limit.Request{Key: "alice"}); !r.Exempt || r.Blocked || r.Limits != nil {
		t.Errorf("on other routes: %+v", r)
	}
	if r := w.report(limit.Request{Key: "bob", Route: "GET /a"}); r.Exempt || len(r.Limits) != 1 {
		t.Errorf("exempt on only one route: %+v", r)
	}
}

func TestTheExportShowsWhenTheLastBlockEnds(t *testing.T) {
	const file = "tiers: {default: [{name: r, algorithm: fixed_window, limit: 1, window: day, block_for: 48h}]}\n"
	w := newWorld(t, rules.PlainNames, file)
	w.check(limit.Request{Key: "alice"})
	w.check(limit.Request{Key: "alice"})
	for ban, want := range map[string]time.Time{
		"{client: alice}":                    {},
		"{client: alice, until: 2027-01-11}": w.now.Add(48 * time.Hour),
		"{client: alice, until: 2027-02-01}": time.Date(2027, 2, 1, 0, 0, 0, 0, time.UTC),
	} {
		w.configure(file + "blocked: [" + ban + "]")
		if rows := w.export(status.CounterFilter{}); len(rows) != 1 || !rows[0].BlockedUntil.Equal(want) {
			t.Errorf("%s: got %+v, want a block until %v", ban, rows, want)
		}
	}
}

func TestTheExportFollowsTheLists(t *testing.T) {
	const file = `
tiers:
  default:
    - {name: r, algorithm: fixed_window, limit: 5, window: day}
    - {name: ip, by: [ip], algorithm: fixed_window, limit: 5, window: day}
`
	w := newWorld(t, rules.PlainNames, file)
	w.check(limit.Request{Key: "alice", IP: netip.MustParseAddr("192.0.2.1")})
	w.check(limit.Request{Key: "bob"})
	w.check(limit.Request{Key: "carol"})
	w.configure(file + "blocked: [{ip: 192.0.2.1}, {client: bob}]\nexempt: [{client: carol}]")
	expect(t, "the export", w.counters(),
		"default/ip map[ip:192.0.2.1] 1/5 blocked", "default/r alice 1/5 open", "default/r bob 1/5 blocked", "default/r carol 1/5 inactive")
}
